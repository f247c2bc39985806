//! Keeps all data in one file, which `atomicwrites` replaces at each commit.

use atomicwrites::{AllowOverwrite, AtomicFile};
use std::fs::File;
use std::io::{BufReader, Write};
use workload::encoding::{decode, encode};
use workload::{Batch, Data, Engine, Result};

struct WholeFile {
    file: AtomicFile,
    /// All batches so far, as one.
    content: Batch,
}

impl Engine for WholeFile {
    /// Each commit writes all values.
    const KEYS: u32 = 8;

    fn read(&mut self) -> Result<Data> {
        if !self.file.path().try_exists()? {
            return Ok(Data::new());
        }
        let data = decode(&mut BufReader::new(File::open(self.file.path())?))?;
        for (key, value) in &data {
            self.content.insert(key.clone(), Some(value.clone()));
        }
        Ok(data)
    }

    fn commit(&mut self, batch: Batch) -> Result<()> {
        self.content.extend(batch);
        Ok(self.file.write(|file| file.write_all(&encode(&self.content)))?)
    }
}

fn main() -> Result<()> {
    let file = AtomicFile::new("data", AllowOverwrite);
    workload::run(WholeFile { file, content: Batch::new() })
}
