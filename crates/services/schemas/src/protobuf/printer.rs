//! The text of a file, in the layout of Confluent's registry.
//!
//! A schema's GUID is a hash of this text, so every byte matters, even the spaces on the empty lines of nested blocks.

use super::{
    ast::{
        Enum, Extend, Field, FieldType, File, Label, Literal, Message, Method, Nested, Oneof,
        Service, Setting, Span, Syntax,
    },
    binary::MAX_NUMBER,
    lexer::{ESCAPES, escape_bytes},
};
use crate::{SchemaError, limits::SCHEMA_BYTES};

/// The treatment of extension ranges, `extend` blocks, and custom options other than Confluent's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extensions {
    Print,
    Omit,
}

/// Fails if the text is too long to be parsed again.
pub(super) fn print(file: &File, extensions: Extensions) -> Result<String, SchemaError> {
    let mut printer = Printer {
        text: String::new(),
        indent: 0,
        extensions: extensions == Extensions::Print,
    };
    printer.file(file);
    if printer.text.len() > SCHEMA_BYTES {
        return Err(SchemaError::new(format!(
            "The printed schema exceeds the limit of {SCHEMA_BYTES} bytes"
        )));
    }
    Ok(printer.text)
}

struct Printer {
    text: String,
    indent: usize,
    extensions: bool,
}

/// A declaration that shares its section with declarations of another kind.
enum Type<'a> {
    Message(&'a Message),
    Enum(&'a Enum),
}

fn types(nested: &Nested) -> impl Iterator<Item = Type<'_>> {
    let messages = nested.messages.iter().map(Type::Message);
    messages.chain(nested.enums.iter().map(Type::Enum))
}

impl Printer {
    /// Appends `parts`, of which only the last may end a line.
    fn write(&mut self, parts: &[&str]) {
        if self.text.len() > SCHEMA_BYTES {
            return;
        }
        if self.text.ends_with('\n') {
            self.text.extend(std::iter::repeat_n("  ", self.indent));
        }
        self.text.extend(parts.iter().copied());
    }

    /// Prints a line break and then the items, `indent` levels deeper. Prints nothing if there are no items.
    fn section<T>(
        &mut self,
        indent: usize,
        items: impl IntoIterator<Item = T>,
        print: impl Fn(&mut Self, T),
    ) {
        for (index, item) in items.into_iter().enumerate() {
            if index == 0 {
                self.write(&["\n"]);
            }
            self.indent += indent;
            print(self, item);
            self.indent -= indent;
        }
    }

    fn file(&mut self, file: &File) {
        match file.syntax {
            Some(Syntax::Proto2) => self.write(&["syntax = \"proto2\";\n"]),
            Some(Syntax::Proto3) => self.write(&["syntax = \"proto3\";\n"]),
            None => {}
        }
        if !file.package.is_empty() {
            self.write(&["package ", &file.package, ";\n"]);
        }
        let imports = file.imports.iter().map(|path| ("import ", path));
        let public = file.public_imports.iter();
        let imports = imports.chain(public.map(|path| ("import public ", path)));
        self.section(0, imports, |this, (keyword, path)| {
            this.write(&[keyword, &quote(path), ";\n"]);
        });
        self.section(0, self.shown(&file.options), Self::option_statement);
        self.section(0, types(&file.nested), Self::declaration);
        if self.extensions {
            self.section(0, &file.nested.extends, Self::extend);
        }
        self.section(0, &file.services, Self::service);
    }

    fn declaration(&mut self, declared: Type<'_>) {
        match declared {
            Type::Message(message) => {
                self.write(&["message ", &message.name]);
                self.body(message);
            }
            Type::Enum(declared) => self.enumeration(declared),
        }
    }

    fn body(&mut self, message: &Message) {
        self.write(&[" {"]);
        self.reserved(&message.reserved);
        self.section(1, self.shown(&message.options), Self::option_statement);
        self.fields(&message.fields, false);
        self.section(1, &message.oneofs, Self::oneof);
        self.fields(&message.fields, true);
        if self.extensions {
            self.section(1, &message.extensions, |this, extensions| {
                this.write(&["extensions ", &spans(&extensions.spans)]);
                this.options(&extensions.options);
                this.write(&[";\n"]);
            });
            self.section(1, &message.nested.extends, Self::extend);
        }
        self.section(1, types(&message.nested), Self::declaration);
        self.write(&["}\n"]);
    }

    fn reserved(&mut self, statements: &[Vec<Span>]) {
        self.section(1, statements, |this, statement| {
            this.write(&["reserved ", &spans(statement), ";\n"]);
        });
    }

    /// Prints either the groups or the other fields.
    fn fields(&mut self, fields: &[Field], groups: bool) {
        let chosen = |field: &&Field| field.group().is_some() == groups;
        self.section(1, fields.iter().filter(chosen), Self::field);
    }

    fn field(&mut self, field: &Field) {
        self.write(&[match field.label {
            Some(Label::Optional) => "optional ",
            Some(Label::Required) => "required ",
            Some(Label::Repeated) => "repeated ",
            None => "",
        }]);
        match &field.kind {
            FieldType::Named(name) => self.write(&[name, " ", &field.name]),
            FieldType::Map(key, value) => {
                self.write(&["map<", key.name(), ", ", value, "> ", &field.name]);
            }
            FieldType::Group(body) => self.write(&["group ", &body.name]),
        }
        self.write(&[" = ", &field.number.to_string()]);
        self.options(&field.options);
        match field.group() {
            Some(body) => self.body(body),
            None => self.write(&[";\n"]),
        }
    }

    fn oneof(&mut self, oneof: &Oneof) {
        self.write(&["oneof ", &oneof.name, " {"]);
        self.section(1, self.shown(&oneof.options), Self::option_statement);
        self.fields(&oneof.fields, false);
        self.fields(&oneof.fields, true);
        self.write(&["}\n"]);
    }

    fn extend(&mut self, extend: &Extend) {
        self.write(&["extend ", &extend.message, " {"]);
        self.section(1, &extend.fields, Self::field);
        self.write(&["}\n"]);
    }

    /// Unlike a message, an enum has no empty lines.
    fn enumeration(&mut self, declared: &Enum) {
        self.write(&["enum ", &declared.name, " {"]);
        self.reserved(&declared.reserved);
        if declared.reserved.is_empty() && declared.options.len() + declared.constants.len() > 0 {
            self.write(&["\n"]);
        }
        self.indent += 1;
        for option in self.shown(&declared.options) {
            self.option_statement(option);
        }
        for constant in &declared.constants {
            self.write(&[&constant.name, " = ", &constant.number.to_string()]);
            self.options(&constant.options);
            self.write(&[";\n"]);
        }
        self.indent -= 1;
        self.write(&["}\n"]);
    }

    fn service(&mut self, service: &Service) {
        self.write(&["service ", &service.name, " {"]);
        self.section(1, self.shown(&service.options), Self::option_statement);
        self.section(1, &service.methods, Self::method);
        self.write(&["}\n"]);
    }

    fn method(&mut self, method: &Method) {
        self.write(&["rpc ", &method.name]);
        for (start, argument) in [" (", " returns ("].into_iter().zip(&method.messages) {
            let stream = if argument.stream { "stream " } else { "" };
            self.write(&[start, stream, &argument.message, ")"]);
        }
        let options = self.shown(&method.options);
        if !options.is_empty() {
            self.write(&[" {"]);
            self.section(1, options, Self::option_statement);
            self.write(&["}"]);
        }
        self.write(&[";\n"]);
    }

    fn shown<'a>(&self, options: &'a [Setting]) -> Vec<&'a Setting> {
        let shown = |option: &&Setting| {
            self.extensions || !option.custom || option.name.starts_with("confluent.")
        };
        options.iter().filter(shown).collect()
    }

    fn option_statement(&mut self, option: &Setting) {
        self.write(&["option "]);
        self.option(option);
        self.write(&[";\n"]);
    }

    /// Prints the options in brackets, if there are any.
    fn options(&mut self, options: &[Setting]) {
        match self.shown(options).as_slice() {
            [] => {}
            [option] => {
                self.write(&[" ["]);
                self.option(option);
                self.write(&["]"]);
            }
            options => self.lines([" [\n", "]"], options, |this, option| this.option(option)),
        }
    }

    fn option(&mut self, option: &Setting) {
        let [open, close] = if option.custom { ["(", ")"] } else { [""; 2] };
        self.write(&[open, &option.name, close]);
        for part in &option.path {
            self.write(&[".", part]);
        }
        self.write(&[" = "]);
        match &option.value {
            Literal::List(elements) if elements.len() == 1 => {
                self.write(&["["]);
                self.literal(&elements[0]);
                self.write(&["]"]);
            }
            value => self.literal(value),
        }
    }

    fn literal(&mut self, literal: &Literal) {
        match literal {
            Literal::Text(text) => self.write(&[&quote(text)]),
            Literal::Bytes(bytes) => self.write(&["\"", &escape_bytes(bytes), "\""]),
            Literal::Word(word) => self.write(&[word]),
            Literal::List(elements) => self.lines(["[\n", "]"], elements, Self::literal),
            Literal::Map(members) => self.lines(["{\n", "}"], members, |this, (key, value)| {
                this.write(&[key, ": "]);
                this.literal(value);
            }),
        }
    }

    /// Prints one item on each line, with commas between them.
    fn lines<T>(&mut self, [open, close]: [&str; 2], items: &[T], print: impl Fn(&mut Self, &T)) {
        self.write(&[open]);
        self.indent += 1;
        for (index, item) in items.iter().enumerate() {
            print(self, item);
            self.write(&[if index + 1 < items.len() { ",\n" } else { "\n" }]);
        }
        self.indent -= 1;
        self.write(&[close]);
    }
}

fn spans(spans: &[Span]) -> String {
    let texts = spans.iter().map(|span| match span {
        Span::Number(number) => number.to_string(),
        Span::Range(first, last) if *last >= MAX_NUMBER.cast_signed() => format!("{first} to max"),
        Span::Range(first, last) => format!("{first} to {last}"),
        Span::Name(name) => quote(name),
    });
    texts.collect::<Vec<_>>().join(", ")
}

fn quote(text: &str) -> String {
    let mut quoted = String::from('"');
    for c in text.chars() {
        match ESCAPES.iter().find(|escape| escape.1 == c) {
            Some(escape) => quoted.extend(['\\', escape.0]),
            None => quoted.push(c),
        }
    }
    quoted + "\""
}
