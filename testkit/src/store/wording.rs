//! Says what a request did, as in `creates wal/6 with "a" #1f2e: done`.

use interregnum_core::store::{Answer, Precondition, Request, StoreError};

pub(super) fn action(request: &Request) -> String {
    let on = |condition: &Precondition| match condition {
        Precondition::Always => " without a condition".to_owned(),
        Precondition::IfAbsent => " if it is absent".to_owned(),
        Precondition::IfMatch(etag) => format!(" if it is {etag:?}"),
    };
    match request {
        Request::Get(key) => format!("reads {key}"),
        Request::GetRange(key, range) => format!("reads {range:?} of {key}"),
        Request::Put(key, content, Precondition::IfAbsent) => {
            format!("creates {key} with {content:?}")
        }
        Request::Put(key, content, condition) => {
            format!("writes {content:?} to {key}{}", on(condition))
        }
        Request::Delete(key, condition) => format!("deletes {key}{}", on(condition)),
        Request::Copy(from, to, condition) => format!("copies {from} to {to}{}", on(condition)),
        Request::List { prefix, after } if after.is_empty() => format!("lists {prefix}"),
        Request::List { prefix, after } => format!("lists {prefix} after {after}"),
        Request::ListFolder { prefix, after } if after.is_empty() => {
            format!("lists the top level of {prefix:?}")
        }
        Request::ListFolder { prefix, after } => {
            format!("lists the top level of {prefix:?} after {after}")
        }
        other => format!("asks for {other:?}"),
    }
}

pub(super) fn result(result: &Result<Answer, StoreError>) -> String {
    match result {
        Ok(Answer::Found(object)) => format!("{object:?}"),
        Ok(Answer::Page { objects, has_more }) => {
            let keys = match &objects[..] {
                [] => "nothing".to_owned(),
                [(only, _)] => only.clone(),
                [(first, _), .., (last, _)] => {
                    format!("{} objects from {first} to {last}", objects.len())
                }
            };
            keys + if *has_more { ", and more on the next page" } else { "" }
        }
        Ok(_) => "done".to_owned(),
        Err(StoreError::NotFound) => "not found".to_owned(),
        Err(StoreError::AlreadyExists) => "it already exists".to_owned(),
        Err(StoreError::PreconditionFailed) => "the precondition fails".to_owned(),
        Err(StoreError::Unknown) => "an error".to_owned(),
        Err(_) => "the request is invalid".to_owned(),
    }
}
