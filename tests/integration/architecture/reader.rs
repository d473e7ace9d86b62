//! Reads the paths and the method calls of one file.

use std::collections::BTreeMap;

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::{
    Attribute, ExprAsync, ExprMethodCall, ImplItemFn, Item, ItemFn, ItemMacro, ItemMod, ItemUse, Macro, Signature,
    UseTree,
    spanned::Spanned,
    visit::{self, Visit},
};

use crate::architecture::source::{Call, Module, Names, Use};

pub struct Reader<'a> {
    pub file: usize,
    pub within: Module,
    pub in_test: bool,
    pub modules: &'a mut BTreeMap<Module, Names>,
    pub uses: Vec<Use>,
    pub calls: Vec<Call>,
}

impl Reader<'_> {
    pub fn open(&mut self) {
        self.modules.insert(self.within.clone(), Names { file: self.file, ..Names::default() });
    }

    fn names(&mut self) -> &mut Names {
        self.modules.entry(self.within.clone()).or_default()
    }

    fn found(&mut self, line: usize, path: Vec<String>, is_reexport: bool) {
        let (within, in_test) = (self.within.clone(), self.in_test);
        self.uses.push(Use { line, path, within, is_reexport, in_test });
    }

    fn leaves(&mut self, tree: &UseTree, before: &[String], is_reexport: bool) {
        let with = |name: String| before.iter().cloned().chain([name]).collect::<Vec<_>>();
        let line = tree.span().start().line;
        match tree {
            UseTree::Path(path) => self.leaves(&path.tree, &with(path.ident.to_string()), is_reexport),
            UseTree::Group(group) => group.items.iter().for_each(|tree| self.leaves(tree, before, is_reexport)),
            UseTree::Name(name) if name.ident == "self" => {
                let last = before.last().cloned().unwrap_or_default();
                self.names().known.insert(last, Some(before.to_vec()));
                self.found(line, before.to_vec(), is_reexport);
            }
            UseTree::Name(name) => {
                let whole = with(name.ident.to_string());
                self.names().known.insert(name.ident.to_string(), Some(whole.clone()));
                self.found(line, whole, is_reexport);
            }
            UseTree::Rename(rename) => {
                let whole = if rename.ident == "self" { before.to_vec() } else { with(rename.ident.to_string()) };
                self.names().known.insert(rename.rename.to_string(), Some(whole.clone()));
                self.found(line, whole, is_reexport);
            }
            UseTree::Glob(_) => {
                self.names().globs.push(before.to_vec());
                self.found(line, before.to_vec(), is_reexport);
            }
        }
    }

    /// Macros are not parsed; a path in one is a run of names and double colons, a call of a method has a dot in front.
    fn tokens(&mut self, tokens: TokenStream) {
        let all: Vec<TokenTree> = tokens.clone().into_iter().collect();
        for three in all.windows(3) {
            let [TokenTree::Punct(dot), TokenTree::Ident(method), TokenTree::Group(arguments)] = three else {
                continue;
            };
            if dot.as_char() == '.' && arguments.delimiter() == Delimiter::Parenthesis {
                let separators = arguments.stream().into_iter().collect::<Vec<_>>();
                let is_comma =
                    |token: &TokenTree| matches!(token, TokenTree::Punct(mark) if mark.as_char() == ',');
                let (line, method) = (method.span().start().line, method.to_string());
                let count = separators.split(is_comma).filter(|one| !one.is_empty()).count();
                self.calls.push(Call { line, method, arguments: count, in_test: self.in_test });
            }
        }
        let mut path: Vec<String> = Vec::new();
        let (mut colons, mut line) = (0, 0);
        for token in tokens {
            match &token {
                TokenTree::Ident(name) if path.is_empty() || colons == 2 => {
                    line = name.span().start().line;
                    path.push(name.to_string());
                    colons = 0;
                    continue;
                }
                TokenTree::Punct(mark) if mark.as_char() == ':' && !path.is_empty() => {
                    colons += 1;
                    continue;
                }
                TokenTree::Group(group) => self.tokens(group.stream()),
                _ => {}
            }
            self.end_path(&mut path, line);
            colons = 0;
            if let TokenTree::Ident(name) = &token {
                line = name.span().start().line;
                path.push(name.to_string());
            }
        }
        self.end_path(&mut path, line);
    }

    fn end_path(&mut self, path: &mut Vec<String>, line: usize) {
        let path = std::mem::take(path);
        if path.len() > 1 {
            self.found(line, path, false);
        }
    }

    fn inside(&mut self, attributes: &[Attribute], visit: impl FnOnce(&mut Self)) {
        let before = self.in_test;
        self.in_test |= attributes.iter().any(is_for_tests);
        visit(self);
        self.in_test = before;
    }
}

fn is_for_tests(attribute: &Attribute) -> bool {
    let says_test =
        |tokens: &TokenStream| tokens.to_string().split(|c: char| !c.is_alphanumeric()).any(|word| word == "test");
    attribute.path().is_ident("test")
        || attribute.path().is_ident("cfg")
            && attribute.meta.require_list().is_ok_and(|list| says_test(&list.tokens))
}

impl<'ast> Visit<'ast> for Reader<'_> {
    fn visit_item(&mut self, item: &'ast Item) {
        let name = match item {
            Item::Const(item) => Some(&item.ident),
            Item::Enum(item) => Some(&item.ident),
            Item::Fn(item) => Some(&item.sig.ident),
            Item::Static(item) => Some(&item.ident),
            Item::Struct(item) => Some(&item.ident),
            Item::Trait(item) => Some(&item.ident),
            Item::Type(item) => Some(&item.ident),
            Item::Mod(item) => Some(&item.ident),
            _ => None,
        };
        if let Some(name) = name {
            self.names().known.insert(name.to_string(), None);
        }
        visit::visit_item(self, item);
    }

    fn visit_item_mod(&mut self, item: &'ast ItemMod) {
        self.inside(&item.attrs, |reader| {
            if item.content.is_some() {
                reader.within.push(item.ident.to_string());
                reader.open();
                visit::visit_item_mod(reader, item);
                reader.within.pop();
            }
        });
    }

    fn visit_item_fn(&mut self, item: &'ast ItemFn) {
        self.inside(&item.attrs, |reader| visit::visit_item_fn(reader, item));
    }

    fn visit_impl_item_fn(&mut self, item: &'ast ImplItemFn) {
        self.inside(&item.attrs, |reader| visit::visit_impl_item_fn(reader, item));
    }

    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        self.inside(&item.attrs, |reader| {
            let is_reexport = !matches!(item.vis, syn::Visibility::Inherited);
            reader.leaves(&item.tree, &[], is_reexport);
        });
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        if path.segments.len() > 1 || path.is_ident("f64") {
            let names = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
            self.found(path.span().start().line, names, false);
        }
        visit::visit_path(self, path);
    }

    fn visit_signature(&mut self, of: &'ast Signature) {
        if of.asyncness.is_some() {
            self.found(of.span().start().line, vec!["async".into()], false);
        }
        visit::visit_signature(self, of);
    }

    fn visit_expr_async(&mut self, of: &'ast ExprAsync) {
        self.found(of.span().start().line, vec!["async".into()], false);
        visit::visit_expr_async(self, of);
    }

    fn visit_expr_method_call(&mut self, call: &'ast ExprMethodCall) {
        let (line, in_test) = (call.method.span().start().line, self.in_test);
        self.calls.push(Call { line, method: call.method.to_string(), arguments: call.args.len(), in_test });
        visit::visit_expr_method_call(self, call);
    }

    fn visit_macro(&mut self, of: &'ast Macro) {
        self.tokens(of.tokens.clone());
    }

    fn visit_item_macro(&mut self, item: &'ast ItemMacro) {
        // What a macro defines with is not known by name; its paths are.
        self.tokens(item.mac.tokens.clone());
    }
}
