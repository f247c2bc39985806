//! Writes much data. The second argument names the way, and the third is the number of blocks that each life adds.

use super::mappings::map;
use libc::*;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;

pub(super) const PROBES: &[crate::Probe] =
    &[("files-load", load), ("files-too-many", too_many_files), ("files-too-much", too_much_data)];

const BLOCK_BYTES: usize = 4096;
const BLOCK: [u8; BLOCK_BYTES] = [1; BLOCK_BYTES];

fn load() {
    let way = std::env::args().nth(2).unwrap();
    let count = std::env::args().nth(3).unwrap().parse().unwrap();
    let result = match &*way {
        "appends" => append(count),
        "overwrites" => overwrite(count),
        "small-files" => create_files(count),
        "mapping" => change_mapping(count),
        _ => panic!("`{way}` is no way to write"),
    };
    result.unwrap();
    println!("done");
    call!(SYS_pause);
}

/// Reads the file as a recovery would, and returns it with the number of its blocks.
fn recover() -> io::Result<(File, usize)> {
    let mut file =
        File::options().create(true).truncate(false).read(true).write(true).open("data")?;
    let length = io::copy(&mut file, &mut io::sink())?;
    Ok((file, usize::try_from(length).unwrap() / BLOCK_BYTES))
}

fn append(count: usize) -> io::Result<()> {
    let (mut file, _) = recover()?;
    for _ in 0..count {
        file.write_all(&BLOCK)?;
        file.sync_data()?;
    }
    Ok(())
}

/// Writes each block of a file twice, in a scattered order. The last writes stay unsynced.
fn overwrite(count: usize) -> io::Result<()> {
    let (file, _) = recover()?;
    for turn in 0..2 * count {
        if turn % 16 == 0 {
            file.sync_data()?;
        }
        file.write_all_at(&BLOCK, (turn * 7_919 % count * BLOCK_BYTES) as u64)?;
    }
    Ok(())
}

/// The last names stay unsynced.
fn create_files(count: usize) -> io::Result<()> {
    let first = fs::read_dir(".")?.count();
    for number in first..first + count {
        let mut file = File::create("new")?;
        file.write_all(&BLOCK[..100])?;
        file.sync_data()?;
        fs::rename("new", number.to_string())?;
    }
    Ok(())
}

fn change_mapping(count: usize) -> io::Result<()> {
    let (file, first) = recover()?;
    // A mapping cannot be empty.
    let length = (first + count + 1) * BLOCK_BYTES;
    file.set_len(length as u64)?;
    let start = map(file.as_raw_fd().into(), length, PROT_READ | PROT_WRITE, MAP_SHARED);
    let mapped = unsafe { std::slice::from_raw_parts_mut(start, length) };
    for block in mapped.chunks_mut(BLOCK_BYTES).skip(first) {
        block.copy_from_slice(&BLOCK);
        assert_eq!(call!(SYS_msync, &*block, BLOCK_BYTES, MS_SYNC), 0);
    }
    Ok(())
}

/// Prints the number of files that fit, and the results of a creation before and after a removal.
fn too_many_files() {
    let create = |number: u32| {
        let path = std::ffi::CString::new(number.to_string()).unwrap();
        call!(SYS_mknod, &*path, S_IFREG | 0o644, 0)
    };
    let count = (0..200_000).find(|number| create(*number) < 0).unwrap();
    println!("{count}\n{}", create(count));
    call!(SYS_unlink, c"0");
    println!("{}", create(count));
}

/// Prints the number of bytes that fit, and the error.
fn too_much_data() {
    let mut file = File::create("data").unwrap();
    let bytes = vec![1; 3 << 20];
    let error = (0..1_000).find_map(|_| file.write_all(&bytes).err()).unwrap();
    println!("{}\n{}", file.metadata().unwrap().len(), -error.raw_os_error().unwrap());
}
