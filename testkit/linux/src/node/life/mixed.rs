//! Finds the programs among the machines of a test that may also have nodes of other kinds.

use super::facts::{Fact, FileRecord, FileTicket};
use super::machine::Process;
use crate::node::description::installation::Config;
use interregnum_core::mixed::{AnyMachine, Erased};
use interregnum_core::{Contains, Machine, Mixed};
use interregnum_net::Message;

/// The machine of a test whose nodes may be real programs.
pub trait RunsPrograms: Machine<Message: Contains<Message>> {
    /// Returns `None` for a node of another kind, as do the other functions.
    fn as_process(&self) -> Option<&Process>;
    /// Returns the configuration of a program.
    fn as_config(config: &Self::Config) -> Option<&Config>;
    /// Returns the fact of a program.
    fn as_fact(fact: &Self::Fact) -> Option<&Fact>;
    /// Returns the record of a program.
    fn as_record(record: &Self::Record) -> Option<&FileRecord>;
    /// Returns the ticket of a program.
    fn as_ticket(ticket: &Self::Ticket) -> Option<&FileTicket>;
    /// Undoes [`Self::as_record`].
    fn record_of(record: FileRecord) -> Self::Record;
}

/// Returns the program that a node with the machine `M` runs.
pub(crate) fn process_in<M: RunsPrograms>(machine: &AnyMachine) -> Option<&Process> {
    machine.get::<M>()?.as_process()
}

impl RunsPrograms for Process {
    fn as_process(&self) -> Option<&Process> {
        Some(self)
    }

    fn as_config(config: &Config) -> Option<&Config> {
        Some(config)
    }

    fn as_fact(fact: &Fact) -> Option<&Fact> {
        Some(fact)
    }

    fn as_record(record: &FileRecord) -> Option<&FileRecord> {
        Some(record)
    }

    fn as_ticket(ticket: &FileTicket) -> Option<&FileTicket> {
        Some(ticket)
    }

    fn record_of(record: FileRecord) -> FileRecord {
        record
    }
}

impl<M: Machine<Message: Contains<Message>>> RunsPrograms for Mixed<M> {
    fn as_process(&self) -> Option<&Process> {
        self.get()
    }

    fn as_config(config: &Self::Config) -> Option<&Config> {
        config.of::<Process>()
    }

    fn as_fact(fact: &Self::Fact) -> Option<&Fact> {
        fact.get()
    }

    fn as_record(record: &Self::Record) -> Option<&FileRecord> {
        record.get()
    }

    fn as_ticket(ticket: &Self::Ticket) -> Option<&FileTicket> {
        ticket.get()
    }

    fn record_of(record: FileRecord) -> Self::Record {
        Erased::new(record)
    }
}
