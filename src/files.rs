//! Writes files, each completely or not at all, and puts the errors of files into plain words.

use interregnum_core::{Fingerprint, FingerprintHasher};
use interregnum_reports::documents::ReportFile;
use std::fs;
use std::io::{self, ErrorKind, Read, Write};
use std::path::Path;
use tempfile::NamedTempFile;

/// The beginning of the names of incomplete files, and the number of random digits after it.
const TEMPORARY_PREFIX: &str = ".interregnum-";
const TEMPORARY_DIGITS: usize = 8;

/// The most bytes of a file that are held in memory for its hash. Stored hashes depend on this number.
const HASHED_BYTES: u64 = 16 << 20;

pub(crate) fn hash_of(path: &Path) -> io::Result<Fingerprint> {
    let file = fs::File::open(path)?;
    let mut hasher = FingerprintHasher::default();
    let mut piece = Vec::new();
    while (&file).take(HASHED_BYTES).read_to_end(&mut piece)? > 0 {
        hasher.add_bytes(&piece);
        piece.clear();
    }
    Ok(hasher.fingerprint())
}

/// Writes these files below `folder` and replaces earlier ones. All are written under temporary names first. An error
/// message names the file.
pub(crate) fn write_files(folder: &Path, files: &[ReportFile]) -> Result<(), String> {
    for (file, name) in write_temporary_files(folder, files)? {
        persist(file, &folder.join(name))?;
    }
    Ok(())
}

/// Writes these files under temporary names. Returns them with their final paths below `folder`.
pub(crate) fn write_temporary_files<'f>(
    folder: &Path,
    files: &'f [ReportFile],
) -> Result<Vec<(NamedTempFile, &'f str)>, String> {
    let write = |ReportFile { path: name, text }: &'f ReportFile| {
        let path = folder.join(name);
        let parent = path.parent().unwrap_or(folder);
        let file =
            write_temporary_file(parent, text).map_err(|error| write_error(&path, &error))?;
        Ok((file, name.as_str()))
    };
    files.iter().map(write).collect()
}

/// Gives a complete file its final name.
pub(crate) fn persist(file: NamedTempFile, path: &Path) -> Result<(), String> {
    // On Windows, the crate's own `persist` cannot replace a file that is open, such as the journal of a campaign.
    let (_, temporary) = file.keep().map_err(|error| write_error(path, &error.error))?;
    fs::rename(&temporary, path).map_err(|error| {
        drop(fs::remove_file(&temporary));
        write_error(path, &error)
    })
}

/// Replaces the file `name` in `folder`. The text is synced before it gets that name, but the folder is not.
pub(crate) fn replace_synced(folder: &Path, name: &str, text: &str) -> Result<(), String> {
    let path = folder.join(name);
    let with_path = |error| write_error(&path, &error);
    let file = write_temporary_file(folder, text).map_err(with_path)?;
    file.as_file().sync_all().map_err(with_path)?;
    persist(file, &path)
}

/// Makes the names in a folder survive a power failure. Windows and some file systems cannot do that, which is no error.
pub(crate) fn sync_folder(folder: &Path) {
    if let Ok(folder) = fs::File::open(or_current_folder(folder)) {
        _ = folder.sync_all();
    }
}

pub(crate) fn write_temporary_file(folder: &Path, text: &str) -> io::Result<NamedTempFile> {
    fs::create_dir_all(folder)?;
    let mut file = temporary_file(folder)?;
    file.write_all(text.as_bytes())?;
    Ok(file)
}

/// Creates the folder of a report if it does not exist.
pub(crate) fn create_folder(folder: &Path) -> Result<(), String> {
    if folder.exists() && !folder.is_dir() {
        return Err(folder_error(folder, "this is a file, not a folder"));
    }
    fs::create_dir_all(folder).map_err(|error| write_error(folder, &error))
}

/// Writes a new file completely or not at all. An existing file is not changed.
pub(crate) fn write_new_file(path: &Path, text: &str) -> io::Result<()> {
    if path.symlink_metadata().is_ok() {
        return Err(ErrorKind::AlreadyExists.into());
    }
    let mut file = temporary_file(path.parent().unwrap_or(Path::new("")))?;
    file.write_all(text.as_bytes())?;
    file.persist_noclobber(path).map(drop).map_err(|error| error.error)
}

/// Creates a temporary file in `folder`, with the permissions of an ordinary file.
pub(crate) fn temporary_file(folder: &Path) -> io::Result<NamedTempFile> {
    temporary_builder(0o666).tempfile_in(or_current_folder(folder))
}

/// Creates a temporary folder in `folder`, with the permissions of an ordinary folder.
pub(crate) fn temporary_folder(folder: &Path) -> io::Result<tempfile::TempDir> {
    temporary_builder(0o777).tempdir_in(or_current_folder(folder))
}

fn or_current_folder(folder: &Path) -> &Path {
    if folder.as_os_str().is_empty() { Path::new(".") } else { folder }
}

/// Returns a builder for temporary files with these permissions, less those that the umask removes.
fn temporary_builder(mode: u32) -> tempfile::Builder<'static, 'static> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        builder.permissions(fs::Permissions::from_mode(mode));
    }
    #[cfg(not(unix))]
    let _ = mode;
    builder.prefix(TEMPORARY_PREFIX).rand_bytes(TEMPORARY_DIGITS);
    builder
}

pub(crate) fn is_temporary_name(name: &str) -> bool {
    name.strip_prefix(TEMPORARY_PREFIX).is_some_and(|rest| rest.len() == TEMPORARY_DIGITS)
}

/// Returns the error message for a file that could not be written, with advice.
pub(crate) fn write_error(path: &Path, error: &io::Error) -> String {
    let advice = match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "free some space there",
        ErrorKind::FileTooLarge => "raise the limit on file sizes (ulimit -f)",
        _ => return folder_error(path, &plain_io_error(error)),
    };
    format!("{}; {advice}", path_error(path, error))
}

fn folder_error(folder: &Path, reason: &str) -> String {
    let folder = folder.display();
    format!(
        "{folder}: {reason}; --out needs a writable folder, and creates it if it does not exist"
    )
}

/// Returns the error message for a file, without advice.
pub(crate) fn path_error(path: &Path, error: &io::Error) -> String {
    format!("{}: {}", path.display(), plain_io_error(error))
}

/// Returns an I/O error in plain words, without its number.
pub(crate) fn plain_io_error(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => "no such file or folder".to_owned(),
        ErrorKind::NotADirectory => "a part of this path is a file, not a folder".to_owned(),
        ErrorKind::IsADirectory => "this is a folder, not a file".to_owned(),
        ErrorKind::PermissionDenied => "permission denied".to_owned(),
        ErrorKind::AlreadyExists => "this file exists and was not changed".to_owned(),
        _ => without_error_number(&error.to_string()).to_owned(),
    }
}

pub(crate) fn without_error_number(text: &str) -> &str {
    text.split_once(" (os error ").map_or(text, |(plain, _)| plain)
}
