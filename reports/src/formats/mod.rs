//! Lays results and tables out for terminals, browsers and other programs.

mod bars;
#[cfg(feature = "command")]
pub mod compare;
#[cfg(feature = "command")]
pub mod diagnostic;
pub mod documents;
#[cfg(feature = "command")]
pub mod explore;
pub mod export;
pub mod github;
mod highlight_bars;
pub mod html;
#[cfg(feature = "command")]
pub mod junit;
#[cfg(feature = "command")]
pub mod listing;
mod report_file;
mod size_limits;
pub mod terminal;
#[cfg(feature = "command")]
pub mod vocabulary;
