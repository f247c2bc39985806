//! Items for the other crates of this project. They may change in any release.

#[cfg(feature = "command")]
pub use crate::formats::compare::ComparisonDetails;
pub use crate::formats::terminal::failure::{detailed_explanation, hint_at_details};
#[cfg(feature = "command")]
pub use crate::formats::terminal::run::whole_story;
pub use crate::results::distribution::Distributions;

/// The file in the folder of a finding that has its changed source file, with the seed of the finding.
pub const RETRY_FILE: &str = "retry.json";
