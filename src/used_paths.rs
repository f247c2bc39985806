//! The real files that programs use in a campaign. A build without real programs never has such a value.

cfg_select! {
    all(feature = "programs", target_os = "linux", target_arch = "x86_64", target_env = "gnu") => {
        pub(crate) use interregnum_linux::{FileWatch as UsedPaths, RealPath};
    }
    _ => {
        #[derive(Debug)]
        pub(crate) enum UsedPaths {}

        #[derive(Debug)]
        pub(crate) struct RealPath {
            pub(crate) seen: String,
            pub(crate) real: std::path::PathBuf,
        }

        impl UsedPaths {
            pub(crate) fn mounts(&self) -> Vec<RealPath> {
                match *self {}
            }

            pub(crate) fn take_used_paths(&self) -> Vec<(&str, RealPath)> {
                match *self {}
            }
        }
    }
}
