//! The checks that client processes follow the calls of users and watchers, and answer them.
//!
//! | module | contents |
//! | --- | --- |
//! | `watchers` | checks the answers to watchers of a role: SI7 |
//! | `calls` | checks that clients answer every call: SI9 |
//! | `replies` | checks that users get true answers: SI5 |
//! | `periods` | checks that clients want roles for as long as their users do: SI14 |

pub(crate) mod calls;
pub(crate) mod periods;
pub(crate) mod replies;
pub(crate) mod watchers;
