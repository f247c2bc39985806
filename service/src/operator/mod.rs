//! The commands of operators. Each asks the service on this computer.

mod moves;
mod restart;
mod status;
mod watch;

pub(crate) use moves::{drain, move_role};
pub(crate) use status::status;
pub(crate) use watch::watch;

use crate::exit::Failure;
use crate::protocol::{ClusterStatus, Request, Response};
use crate::socket::LocalService;

/// Returns the status as this node sees it, without asking the others.
fn own_status(service: &LocalService) -> Result<ClusterStatus, Failure> {
    status_for(service, &Request::Status { asks_nodes: false, checks_data: false })
}

fn status_for(service: &LocalService, request: &Request) -> Result<ClusterStatus, Failure> {
    match service.ask(request)? {
        Response::Status(status) => Ok(status),
        _ => Err(Failure::failed("the service gave an unknown answer")),
    }
}
