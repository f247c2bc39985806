//! The options of `interregnum new`.

use clap::{Args as ClapArgs, ValueEnum};
use std::path::PathBuf;

#[derive(Debug, ClapArgs)]
pub(crate) struct NewArgs {
    /// The folder to create. Its last part becomes the name of the protocol. Missing parent folders are created. An
    /// existing folder is never changed.
    #[arg(value_name = "NAME")]
    pub(crate) path: PathBuf,
    /// The source of Interregnum that the crate depends on: a folder or the URL of a git repository. With a URL, the
    /// crate can be built on any computer. Default: the folder from which this command was built.
    #[arg(long, value_name = "DIR|URL")]
    pub(crate) source: Option<String>,
    /// The protocol to begin with.
    #[arg(long, value_name = "PROTOCOL", default_value = "short")]
    pub(crate) template: Template,
}

/// A protocol that the command can write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Template {
    /// A register and its test in one file. Begin here.
    Short,
    /// A leader copies a value to a majority, and another node replaces it if it fails. It implements `System`.
    Leader,
    /// Every node can write a value to a majority. There is no leader. It implements `System`.
    Register,
}
