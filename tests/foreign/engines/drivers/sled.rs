//! Applies batches to sled, with its default settings, and flushes after each.

use workload::{Batch, Data, Engine, Result};

struct Sled(sled::Db);

impl Engine for Sled {
    fn read(&mut self) -> Result<Data> {
        let mut data = Data::new();
        for pair in self.0.iter() {
            let (key, value) = pair?;
            data.insert(String::from_utf8(key.to_vec())?, value.to_vec());
        }
        Ok(data)
    }

    fn commit(&mut self, batch: Batch) -> Result<()> {
        let mut changes = sled::Batch::default();
        for (key, value) in batch {
            match value {
                Some(value) => changes.insert(key.as_str(), value),
                None => changes.remove(key.as_str()),
            }
        }
        self.0.apply_batch(changes)?;
        // Its documentation says that "all previous writes will be recovered if the system crashes".
        self.0.flush()?;
        Ok(())
    }
}

fn main() -> Result<()> {
    workload::run(Sled(sled::open("data")?))
}
