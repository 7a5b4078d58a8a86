//! An attribute that compiles an async function once, in its own crate.
//!
//! The compiler generates the body of an `async fn` wherever its future is polled, like a generic function. A large
//! call tree is therefore compiled again in every crate that awaits it. Boxing the future in the defining crate stops that.
//!
//! `async-recursion` is similar, but rejects arguments such as `Stream<'_>`, and drops unused arguments before the
//! future runs, which would release guards early.

use proc_macro::TokenStream;
use quote::{ToTokens as _, format_ident, quote};
use syn::{
    Block, FnArg, ImplItem, Item, Lifetime, ParenthesizedGenericArguments, Pat, Receiver,
    ReceiverKind, ReturnType, Signature, Stmt, Type, TypeFnPtr, TypeReference, Visibility,
    parse_macro_input, parse_quote,
    spanned::Spanned as _,
    visit_mut::{self, VisitMut},
};

/// Makes an `async fn` return a boxed `Send` future. On an `impl` block, it applies to every `pub async fn`.
///
/// Each call costs one allocation. Generic functions are compiled in their callers anyway, and are not supported.
///
/// All arguments share one elided lifetime. Name a lifetime if a by-value argument is invariant in it, or if the result
/// borrows from only one argument. If a method consumes a `self` that borrows, put the attribute on its `impl` block.
#[proc_macro_attribute]
pub fn boxed(_: TokenStream, item: TokenStream) -> TokenStream {
    let mut item = parse_macro_input!(item as Item);
    match &mut item {
        Item::Fn(function) if function.sig.asyncness.is_some() => {
            box_function(&mut function.sig, &mut function.block);
        }
        Item::Impl(block) => {
            for item in &mut block.items {
                if let ImplItem::Fn(method) = item
                    && matches!(method.vis, Visibility::Public(_))
                    && method.sig.asyncness.is_some()
                {
                    box_function(&mut method.sig, &mut method.block);
                    if method.sig.receiver().is_some() && may_borrow(&block.self_ty) {
                        let bounds = method.sig.generics.make_where_clause();
                        bounds.predicates.push(parse_quote!(Self: 'future));
                    }
                }
            }
        }
        _ => {
            let error = syn::Error::new(item.span(), "expected an `async fn` or an `impl` block");
            return error.into_compile_error().into();
        }
    }
    item.into_token_stream().into()
}

fn box_function(signature: &mut Signature, body: &mut Block) {
    let output = match &signature.output {
        ReturnType::Default => quote!(()),
        ReturnType::Type(_, output) => quote!(#output),
    };
    add_future_lifetime(signature);
    signature.asyncness = None;
    signature.output = parse_quote! {
        -> ::std::pin::Pin<Box<dyn ::std::future::Future<Output = #output> + Send + 'future>>
    };
    let captures = Vec::from_iter(signature.inputs.iter_mut().enumerate().map(capture));
    let statements = &body.stmts;
    body.stmts = parse_quote! {
        Box::pin(async move {
            // An async block has no return type. This sets one, so that values are coerced to it.
            if let Some(output) = None::<#output> {
                return output;
            }
            #(#captures)*
            #(#statements)*
        })
    };
}

/// Returns a statement that moves a whole argument into the future, so that it is dropped when an `async fn` would drop it.
fn capture((index, argument): (usize, &mut FnArg)) -> Stmt {
    let argument = match argument {
        FnArg::Receiver(Receiver { self_token, .. }) => return parse_quote!(let _ = &#self_token;),
        FnArg::Typed(argument) => argument,
    };
    let name = match &*argument.pat {
        Pat::Ident(pattern) => pattern.ident.clone(),
        _ => format_ident!("_argument{index}"),
    };
    match std::mem::replace(&mut *argument.pat, parse_quote!(#name)) {
        Pat::Wild(_) => parse_quote!(let #name = #name;),
        pattern => parse_quote!(let #pattern = { #name };),
    }
}

/// Declares `'future`, which every borrow in the arguments outlives.
///
/// Elided lifetimes become `'future` instead of getting a bound. In a function with a lifetime bound, the compiler does not
/// reuse its proofs that types are `Send`, and repeating them can take seconds per function.
fn add_future_lifetime(signature: &mut Signature) {
    for argument in &mut signature.inputs {
        ElidedLifetimes.visit_fn_arg_mut(argument);
    }
    for lifetime in signature.generics.lifetimes_mut() {
        lifetime.bounds.push(parse_quote!('future));
    }
    signature.generics.params.push(parse_quote!('future));
}

/// Returns whether a type has generic arguments, such as `Job<'_>`.
fn may_borrow(self_type: &Type) -> bool {
    let Type::Path(self_type) = self_type else { return true };
    self_type.path.segments.iter().any(|segment| !segment.arguments.is_none())
}

/// A visitor that replaces elided lifetimes with `'future`.
struct ElidedLifetimes;

impl VisitMut for ElidedLifetimes {
    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            *lifetime = parse_quote!('future);
        }
    }

    fn visit_receiver_mut(&mut self, receiver: &mut Receiver) {
        if let ReceiverKind::Reference(_, lifetime, _) = &mut receiver.kind {
            lifetime.get_or_insert_with(|| parse_quote!('_));
        }
        visit_mut::visit_receiver_mut(self, receiver);
    }

    // The referent keeps its lifetimes: they outlive the reference anyway, and `&mut` cannot shorten them.
    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        self.visit_lifetime_mut(reference.lifetime.get_or_insert_with(|| parse_quote!('_)));
    }

    // The lifetimes in `Fn(&T)` and `fn(&T)` belong to the callback.
    fn visit_parenthesized_generic_arguments_mut(&mut self, _: &mut ParenthesizedGenericArguments) {
    }

    fn visit_type_fn_ptr_mut(&mut self, _: &mut TypeFnPtr) {}
}
