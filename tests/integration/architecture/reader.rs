//! Reads the paths and the method calls of one file.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::{
    Attribute, ExprAsync, ExprMethodCall, Ident, ImplItemFn, ItemFn, ItemMod, ItemUse, Macro, Signature, UseName,
    UseRename, UseTree,
    spanned::Spanned,
    visit::{self, Visit},
};

use super::source::{Call, Use};

pub struct Reader {
    pub in_test: bool,
    pub uses: Vec<Use>,
    pub calls: Vec<Call>,
}

impl Reader {
    fn found(&mut self, line: usize, path: Vec<String>) {
        self.uses.push(Use { line, path, in_test: self.in_test });
    }

    fn leaves(&mut self, tree: &UseTree, before: &[String]) {
        let with = |name: &Ident| before.iter().cloned().chain([name.to_string()]).collect::<Vec<_>>();
        let line = tree.span().start().line;
        match tree {
            UseTree::Path(path) => self.leaves(&path.tree, &with(&path.ident)),
            UseTree::Group(group) => group.items.iter().for_each(|tree| self.leaves(tree, before)),
            UseTree::Name(UseName { ident }) | UseTree::Rename(UseRename { ident, .. }) if ident != "self" => {
                self.found(line, with(ident));
            }
            UseTree::Name(_) | UseTree::Rename(_) | UseTree::Glob(_) => self.found(line, before.to_vec()),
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
            self.found(line, path);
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

impl<'ast> Visit<'ast> for Reader {
    fn visit_item_mod(&mut self, item: &'ast ItemMod) {
        self.inside(&item.attrs, |reader| visit::visit_item_mod(reader, item));
    }

    fn visit_item_fn(&mut self, item: &'ast ItemFn) {
        self.inside(&item.attrs, |reader| visit::visit_item_fn(reader, item));
    }

    fn visit_impl_item_fn(&mut self, item: &'ast ImplItemFn) {
        self.inside(&item.attrs, |reader| visit::visit_impl_item_fn(reader, item));
    }

    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        self.inside(&item.attrs, |reader| reader.leaves(&item.tree, &[]));
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        if path.segments.len() > 1 || path.is_ident("f64") {
            let names = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
            self.found(path.span().start().line, names);
        }
        visit::visit_path(self, path);
    }

    fn visit_signature(&mut self, of: &'ast Signature) {
        if of.asyncness.is_some() {
            self.found(of.span().start().line, vec!["async".into()]);
        }
        visit::visit_signature(self, of);
    }

    fn visit_expr_async(&mut self, of: &'ast ExprAsync) {
        self.found(of.span().start().line, vec!["async".into()]);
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
}
