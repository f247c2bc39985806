//! Sends results to standard output, to the folder of a report, and to GitHub Actions.

pub(crate) mod file_list;
pub(crate) mod github_summary;
pub(crate) mod lock;
pub(crate) mod node_folders;
pub(crate) mod regression_store;
pub(crate) mod report_folder;
pub(crate) mod result_output;
