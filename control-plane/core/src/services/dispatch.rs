//! Runs an operation by the type of its request. The rows are in `table.rs`.
//!
//! Each operation's future is boxed here, so it is compiled once. Otherwise every API crate would compile it again, with everything
//! that it awaits.

use futures_util::future::BoxFuture;
use prost::{Message, Name};

use super::Services;
use crate::{auth::Caller, ops::streams::ResponseReceiver, refusal::Refusal};

/// The request message of an operation.
pub trait Request: Name + Default + 'static {
    /// The response message, or a [`ResponseReceiver`] of them.
    type Response;

    /// Runs the operation for a caller that has been admitted to it.
    fn run<'a>(
        self,
        services: &'a Services,
        caller: &'a Caller,
    ) -> BoxFuture<'a, Result<Self::Response, Refusal>>;
}

/// Builds a value, such as a handler, from an operation's message types. See [`visit`](super::table::visit).
pub trait Visitor {
    fn unary<R: Request<Response: Message>>() -> Self;
    fn stream<R: Request<Response = ResponseReceiver<M>>, M: Message + 'static>() -> Self;
}

impl Services {
    /// Runs the operation of `request`.
    pub fn run<'a, R: Request>(
        &'a self,
        caller: &'a Caller,
        request: R,
    ) -> BoxFuture<'a, Result<R::Response, Refusal>> {
        request.run(self, caller)
    }
}

/// Implements [`Request`] for each row, and generates `visit`.
macro_rules! handlers {
    (@response $message:ty) => { $message };
    (@response $message:ty, stream) => { crate::ops::streams::ResponseReceiver<$message> };
    (@visit $request:ty) => { V::unary::<$request>() };
    (@visit $request:ty, stream) => { V::stream::<$request, _>() };
    ($(
        $name:ident => $($function:ident)::+($($field:ident),+) $(.$await:tt)? $(as $stream:ident)?;
    )*) => { pastey::paste! {
        $(impl super::dispatch::Request for admin::[<$name Request>] {
            type Response = handlers!(@response admin::[<$name Response>] $(, $stream)?);

            fn run<'a>(
                self,
                services: &'a super::Services,
                caller: &'a crate::auth::Caller,
            ) -> futures_util::future::BoxFuture<'a, Result<Self::Response, crate::refusal::Refusal>> {
                let work = Box::pin(async move {
                    $($function)::+($(&services.$field,)+ caller, self)$(.$await)?
                });
                match Operation::$name.is_tenant_read() {
                    true => services.records.store.in_turn(caller.owner_key(), work),
                    false => work,
                }
            }
        })*

        /// Calls the visitor with an operation's message types. Returns `None` for the one operation whose request is a stream.
        pub fn visit<V: super::dispatch::Visitor>(operation: Operation) -> Option<V> {
            match operation {
                Operation::UploadFile => None,
                $(Operation::$name => Some(handlers!(@visit admin::[<$name Request>] $(, $stream)?)),)*
            }
        }
    } };
}
