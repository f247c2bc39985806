//! The attribute `#[machine]`, and the derive macro `#[derive(StableHash)]`, which adds the fields of a value to a fingerprint in order.
//!
//! For an enum, the index of the variant is added first, as one word. Unlike a derived `Hash`, the result does not
//! depend on layout, alignment or pointer width. A named field marked `#[stable_hash(skip)]` is left out. This is for
//! counters and similar values that do not affect later behaviour. A type parameter that occurs only in such fields need
//! not implement the trait.
//!
//! The generated paths begin with `interregnum_core`, without a leading `::`. So they also find the crate through the
//! testkit's prelude, and a test needs no dependency on the core.

use proc_macro::TokenStream;
use proc_macro2::{Delimiter, Group, Ident, TokenStream as Tokens, TokenTree};
use quote::{format_ident, quote};
use syn::{Attribute, Data, DeriveInput, Field, Fields, parse_macro_input, parse_quote};

/// The associated types of `Machine`.
const MACHINE_TYPES: [&str; 9] =
    ["Config", "Message", "Timer", "Record", "Ticket", "Call", "Reply", "Notice", "Fact"];

/// Completes an `impl Machine`. Each associated type that it leaves out is `()`. Without `boot`, the machine starts with its
/// `Default`.
#[proc_macro_attribute]
pub fn machine(_: TokenStream, input: TokenStream) -> TokenStream {
    let mut tokens: Vec<_> = Tokens::from(input).into_iter().collect();
    let Some(TokenTree::Group(body)) = tokens.pop() else {
        return quote! { compile_error!("expected `impl Machine for ... { ... }`"); }.into();
    };
    let words: Vec<_> = body.stream().into_iter().map(|token| token.to_string()).collect();
    let lacks = |item: [&str; 2]| words.windows(2).all(|pair| pair != item);
    let types = MACHINE_TYPES.into_iter().filter(|name| lacks(["type", name]));
    let types = types.map(|name| format_ident!("{name}"));
    let boot = lacks(["fn", "boot"]).then(|| {
        quote! {
            fn boot(
                _: &Self::Config,
                _: &interregnum_core::DiskImage<Self::Record>,
                _: &mut interregnum_core::Context<'_, Self>,
            ) -> Self {
                ::core::default::Default::default()
            }
        }
    });
    let items = body.stream();
    let mut completed = Group::new(Delimiter::Brace, quote! { #items #(type #types = ();)* #boot });
    completed.set_span(body.span());
    quote! { #(#tokens)* #completed }.into()
}

/// Derives `interregnum_core::StableHash` for a struct or an enum.
///
/// For a struct with the fields `x` and `y` the generated code is
/// `let Self { x, y } = self; StableHash::fold(x, into); StableHash::fold(y, into);`.
#[proc_macro_derive(StableHash, attributes(stable_hash))]
pub fn derive_stable_hash(input: TokenStream) -> TokenStream {
    let mut input = parse_macro_input!(input as DeriveInput);
    let name = input.ident.clone();
    let mut fields = Vec::new();
    let body = match &input.data {
        Data::Struct(data) => {
            fields.extend(&data.fields);
            let (pattern, hashes) = hash_fields(&data.fields);
            quote! { let Self #pattern = self; #hashes }
        }
        Data::Enum(data) if data.variants.is_empty() => quote! { match *self {} },
        Data::Enum(data) => {
            fields.extend(data.variants.iter().flat_map(|variant| &variant.fields));
            let arms = data.variants.iter().enumerate().map(|(index, variant)| {
                let ident = &variant.ident;
                let index = index as u64;
                let (pattern, hashes) = hash_fields(&variant.fields);
                quote! { Self::#ident #pattern => { into.add_word(#index); #hashes } }
            });
            quote! { match self { #(#arms)* } }
        }
        Data::Union(_) => {
            return syn::Error::new_spanned(&name, "a union has no stable hash")
                .into_compile_error()
                .into();
        }
    };
    let hashed_types = fields.into_iter().filter(|field| !is_skipped(field)).map(|field| &field.ty);
    let hashed_types = quote! { #(#hashed_types)* };
    let type_params = input.generics.type_params().map(|param| param.ident.clone());
    let type_params: Vec<_> =
        type_params.filter(|param| mentions(hashed_types.clone(), param)).collect();
    let where_clause = input.generics.make_where_clause();
    for param in type_params {
        where_clause.predicates.push(parse_quote! { #param: interregnum_core::StableHash });
    }
    let (impl_generics, type_generics, where_clause) = input.generics.split_for_impl();
    let variant_names = variant_names(&input.data);
    quote! {
        #[automatically_derived]
        impl #impl_generics interregnum_core::StableHash for #name #type_generics #where_clause {
            #[inline]
            fn fold(&self, into: &mut interregnum_core::FingerprintHasher) { #body }

            #variant_names
        }
    }
    .into()
}

/// Returns the methods that name the variants of an enum, and nothing for another type.
fn variant_names(data: &Data) -> Tokens {
    let Data::Enum(data) = data else { return Tokens::new() };
    let variants = Vec::from_iter(data.variants.iter().map(|variant| &variant.ident));
    let names = Vec::from_iter(variants.iter().map(|variant| variant.to_string()));
    quote! {
        fn derived_variant_names() -> &'static [&'static str] { &[#(#names),*] }

        #[inline]
        fn derived_variant_name(&self) -> &'static str {
            match *self { #(Self::#variants { .. } => #names,)* }
        }
    }
}

fn mentions(tokens: Tokens, name: &Ident) -> bool {
    tokens.into_iter().any(|token| match token {
        TokenTree::Ident(ident) => ident == *name,
        TokenTree::Group(group) => mentions(group.stream(), name),
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    })
}

/// Returns true if the field is named and marked `#[stable_hash(skip)]`.
fn is_skipped(field: &Field) -> bool {
    let is_option = |attribute: &&Attribute| attribute.path().is_ident("stable_hash");
    field.ident.is_some()
        && field.attrs.iter().filter(is_option).any(|attribute| {
            let mut has_skip = false;
            let parsed = attribute.parse_nested_meta(|option| {
                has_skip |= option.path.is_ident("skip");
                Ok(())
            });
            parsed.is_ok() && has_skip
        })
}

/// Returns the pattern that binds the fields, and the statements that add them to the fingerprint in order.
fn hash_fields(fields: &Fields) -> (Tokens, Tokens) {
    match fields {
        Fields::Named(named) => {
            let included = named.named.iter().filter(|field| !is_skipped(field));
            let names: Vec<_> = included.map(|field| field.ident.clone()).collect();
            let skipped = (names.len() < named.named.len()).then(|| quote! { .. });
            (
                quote! { { #(#names,)* #skipped } },
                quote! { #(interregnum_core::StableHash::fold(#names, into);)* },
            )
        }
        Fields::Unnamed(unnamed) => {
            let names: Vec<_> =
                (0..unnamed.unnamed.len()).map(|i| format_ident!("field{i}")).collect();
            (
                quote! { ( #(#names),* ) },
                quote! { #(interregnum_core::StableHash::fold(#names, into);)* },
            )
        }
        Fields::Unit => (quote! {}, quote! {}),
    }
}
