//! The secret keys of a cluster. Nodes and clients need one to connect.

use crate::Error;
use std::fmt;
use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::Path;

/// A secret of 256 bits.
#[derive(Clone, PartialEq, Eq)]
pub struct Key(pub(crate) [u8; 32]);

/// The keys that a node accepts. It connects with the first one. A second one allows a change of keys without downtime;
/// `docs/regent.md` has the steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Keys(pub(crate) Vec<Key>);

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Key")
    }
}

impl Keys {
    /// Returns a key that is no secret, for clusters on one computer. With it, a node listens only on loopback
    /// addresses.
    #[must_use]
    pub fn not_secret() -> Self {
        Self(vec![Key([0; 32])])
    }

    /// Returns false if connections need no secret.
    #[must_use]
    pub fn are_secret(&self) -> bool {
        self.0.iter().all(|key| key.0 != [0; 32])
    }

    /// Returns true if nodes with these keys and nodes with `others` accept each other's connections.
    #[must_use]
    pub fn work_with(&self, others: &Self) -> bool {
        self.0.contains(&others.0[0]) && others.0.contains(&self.0[0])
    }

    /// Creates a file with a new key. Only its owner can read it.
    ///
    /// # Errors
    /// If the file exists or cannot be written.
    pub fn create(path: &Path) -> Result<Self, Error> {
        let mut key = [0; 32];
        getrandom::fill(&mut key).map_err(Error::new)?;
        let mut options = OpenOptions::new();
        options.write(true).create_new(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let text = hex::encode(key);
        let mut file = options.open(path).map_err(Error::with_path(path))?;
        writeln!(file, "{text}").and_then(|()| file.sync_all()).map_err(Error::with_path(path))?;
        Ok(Self(vec![Key(key)]))
    }

    /// Reads one or two keys, one on each line. Blank lines are ignored.
    ///
    /// # Errors
    /// If the file cannot be read, has another format, or can be read by other users.
    pub fn read(path: &Path) -> Result<Self, Error> {
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            let mode = fs::metadata(path).map_err(Error::with_path(path))?.permissions().mode();
            if mode & 0o077 != 0 {
                let file = path.display();
                let mode = mode & 0o777;
                let help = "chmod 600";
                return Err(Error::new(format!(
                    "{file}: others can read this key (mode {mode:03o}); run `{help} {file}`"
                )));
            }
        }
        let bytes = fs::read(path).map_err(Error::with_path(path))?;
        let (text, ..) = encoding_rs::UTF_8.decode(&bytes);
        let keys: Option<Vec<_>> = text.split_whitespace().map(parse_key).collect();
        match keys.filter(|keys| matches!(keys.len(), 1 | 2)) {
            Some(keys) => Ok(Self(keys)),
            None => Err(Error::new(format!(
                "{}: expected one or two keys, each a line of 64 hexadecimal digits",
                path.display()
            ))),
        }
    }
}

fn parse_key(line: &str) -> Option<Key> {
    let mut key = [0; 32];
    hex::decode_to_slice(line, &mut key).ok()?;
    (key != [0; 32]).then_some(Key(key))
}
