//! `regent watch`.

use crate::args::{Format, WatchArgs};
use crate::cluster::{Cluster, Place};
use crate::exit::{self, Failure, Outcome};
use crate::log;
use crate::protocol::{Request, Response};
use crate::socket::{self, LocalService, RETRY_INTERVAL};
use std::thread;

/// Prints the changes until the output is closed. After a restart of the service, it goes on with the present leader.
pub(crate) fn watch(place: &Place, args: &WatchArgs) -> Outcome {
    let service = LocalService::find(&Cluster::read(place)?, place)?;
    let mut connection = socket::connect(&service.path).map_err(|error| service.failure(&error))?;
    let mut last_printed = None;
    loop {
        let (sender, mut receiver) = connection;
        sender.send(&Request::Watch { role: args.role.to_string() });
        for response in receiver.messages() {
            let change = match response {
                Response::Change(change) => change,
                Response::Refused { reason } => {
                    return Err(Failure::new(exit::UNAVAILABLE, reason));
                }
                _ => continue,
            };
            let state = Some(change.leader.clone().zip(change.epoch).ok_or(change.reason.clone()));
            let line = match args.format {
                _ if std::mem::replace(&mut last_printed, state.clone()) == state => continue,
                Format::Json => serde_json::to_string(&change).map_err(Failure::failed)?,
                Format::Text => format!("{} {change}", change.time),
            };
            if !log::result(line) {
                return Ok(exit::SUCCESS);
            }
        }
        log::note(format!("the connection to node {} is lost; trying again", service.node_name));
        connection = loop {
            thread::sleep(RETRY_INTERVAL);
            if let Ok(connection) = socket::connect(&service.path) {
                break connection;
            }
        };
    }
}
