//! Commits synced batches to one keyspace of fjall.

use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};
use workload::{Batch, Data, Engine, Result};

/// With the default of 64 MiB, a run would have no flush and no compaction.
const MEMTABLE_BYTES: u64 = 256 * 1024;

struct Fjall {
    database: Database,
    keyspace: Keyspace,
}

impl Engine for Fjall {
    fn read(&mut self) -> Result<Data> {
        let mut data = Data::new();
        for pair in self.keyspace.iter() {
            let (key, value) = pair.into_inner()?;
            data.insert(String::from_utf8(key.to_vec())?, value.to_vec());
        }
        Ok(data)
    }

    fn commit(&mut self, batch: Batch) -> Result<()> {
        let mut changes = self.database.batch().durability(Some(PersistMode::SyncAll));
        for (key, value) in batch {
            match value {
                Some(value) => changes.insert(&self.keyspace, key, value),
                None => changes.remove(&self.keyspace, key),
            }
        }
        Ok(changes.commit()?)
    }
}

fn main() -> Result<()> {
    let database = Database::builder("data").open()?;
    let options = || KeyspaceCreateOptions::default().max_memtable_size(MEMTABLE_BYTES);
    let keyspace = database.keyspace("data", options)?;
    workload::run(Fjall { database, keyspace })
}
