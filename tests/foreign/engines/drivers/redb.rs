//! Commits to one table of redb, with its default settings.

use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition, TableError};
use workload::{Batch, Data, Engine, Result};

const TABLE: TableDefinition<&str, &[u8]> = TableDefinition::new("data");

struct Redb(Database);

impl Engine for Redb {
    fn read(&mut self) -> Result<Data> {
        let mut data = Data::new();
        let transaction = self.0.begin_read()?;
        let table = match transaction.open_table(TABLE) {
            Err(TableError::TableDoesNotExist(_)) => return Ok(data),
            table => table?,
        };
        for pair in table.iter()? {
            let (key, value) = pair?;
            data.insert(key.value().to_owned(), value.value().to_vec());
        }
        Ok(data)
    }

    fn commit(&mut self, batch: Batch) -> Result<()> {
        let transaction = self.0.begin_write()?;
        let mut table = transaction.open_table(TABLE)?;
        for (key, value) in batch {
            match value {
                Some(value) => table.insert(key.as_str(), value.as_slice())?,
                None => table.remove(key.as_str())?,
            };
        }
        drop(table);
        Ok(transaction.commit()?)
    }
}

fn main() -> Result<()> {
    workload::run(Redb(Database::create("data.redb")?))
}
