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
    ReceiverKind, ReturnType, Signature, Stmt, TypeFnPtr, TypeReference, Visibility,
    parse_macro_input, parse_quote,
    spanned::Spanned as _,
    visit_mut::{self, VisitMut},
};

/// Makes an `async fn` return a boxed `Send` future. On an `impl` block, it applies to every `pub async fn`.
///
/// Each call costs one allocation. Generic functions are compiled in their callers anyway, and are not supported.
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
fn add_future_lifetime(signature: &mut Signature) {
    let mut elided = ElidedLifetimes::default();
    for argument in &mut signature.inputs {
        elided.visit_fn_arg_mut(argument);
    }
    let has_receiver = signature.receiver().is_some();
    let generics = &mut signature.generics;
    for lifetime in elided.0 {
        generics.params.push(parse_quote!(#lifetime));
    }
    for lifetime in generics.lifetimes_mut() {
        lifetime.bounds.push(parse_quote!('future));
    }
    generics.params.push(parse_quote!('future));
    if has_receiver {
        generics.make_where_clause().predicates.push(parse_quote!(Self: 'future));
    }
}

/// A visitor that names elided lifetimes, and collects the names.
#[derive(Default)]
struct ElidedLifetimes(Vec<Lifetime>);

impl VisitMut for ElidedLifetimes {
    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            lifetime.ident = format_ident!("borrow{}", self.0.len());
            self.0.push(lifetime.clone());
        }
    }

    fn visit_receiver_mut(&mut self, receiver: &mut Receiver) {
        if let ReceiverKind::Reference(_, lifetime, _) = &mut receiver.kind {
            lifetime.get_or_insert_with(|| parse_quote!('_));
        }
        visit_mut::visit_receiver_mut(self, receiver);
    }

    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        reference.lifetime.get_or_insert_with(|| parse_quote!('_));
        visit_mut::visit_type_reference_mut(self, reference);
    }

    // The lifetimes in `Fn(&T)` and `fn(&T)` belong to the callback.
    fn visit_parenthesized_generic_arguments_mut(&mut self, _: &mut ParenthesizedGenericArguments) {
    }

    fn visit_type_fn_ptr_mut(&mut self, _: &mut TypeFnPtr) {}
}
