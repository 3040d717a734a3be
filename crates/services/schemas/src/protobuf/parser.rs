//! The grammar of a `.proto` file.
//!
//! A compiler's parser does not fit a registry. The printed text, and with it a schema's identity, depends on spellings that a
//! descriptor does not keep, and registries hold schemas that a compiler refuses.

use std::collections::BTreeMap;

use super::{
    ast::{
        Argument, Constant, Enum, Extend, Extensions, Field, FieldType, File, Label, Literal,
        Message, Method, Nested, Oneof, Scalar, Service, Setting, Span, Syntax,
    },
    binary::MAX_NUMBER,
    lexer::Lexer,
};
use crate::{
    SchemaError,
    limits::{SCHEMA_BYTES, SCHEMA_DEPTH},
};

type Result<T> = std::result::Result<T, SchemaError>;

pub(super) fn parse(text: &str) -> Result<File> {
    let mut parser = Parser {
        lexer: Lexer::new(text),
        depth: 0,
        copied_bytes: 0,
    };
    let mut file = File::default();
    if parser.lexer.keyword("syntax") {
        file.syntax = Some(parser.syntax()?);
    }
    while parser.lexer.peek().is_some() {
        parser.file_statement(&mut file)?;
    }
    Ok(file)
}

struct Parser<'a> {
    lexer: Lexer<'a>,
    depth: usize,
    copied_bytes: usize,
}

impl Parser<'_> {
    fn syntax(&mut self) -> Result<Syntax> {
        self.lexer.expect('=')?;
        let start = self.lexer;
        let syntax = match self.lexer.string()?.text.as_str() {
            "proto2" => Syntax::Proto2,
            "proto3" => Syntax::Proto3,
            _ => return Err(start.error("expected \"proto2\" or \"proto3\"")),
        };
        self.lexer.expect(';')?;
        Ok(syntax)
    }

    fn file_statement(&mut self, file: &mut File) -> Result<()> {
        if self.lexer.take(';') || self.declaration(&mut file.nested)? {
            return Ok(());
        }
        if self.lexer.keyword("option") {
            file.options.push(self.option()?);
        } else if self.lexer.keyword("service") {
            file.services.push(self.service()?);
            return Ok(());
        } else if file.package.is_empty() && self.lexer.keyword("package") {
            file.package = self.lexer.word()?;
        } else if self.lexer.keyword("import") {
            if self.lexer.keyword("public") {
                file.public_imports.push(self.lexer.string()?.text);
            } else if self.lexer.keyword("weak") {
                // Confluent's text has no weak imports. Their types are found through the references.
                self.lexer.string()?;
            } else {
                file.imports.push(self.lexer.string()?.text);
            }
        } else {
            return Err(self.lexer.error(match self.lexer.peek_word() {
                "edition" => "editions are not supported; use proto2 or proto3",
                "syntax" => "the syntax must be the first statement",
                "package" => "the file has a package already",
                _ => "expected a message, enum, service, extend, import, package or option",
            }));
        }
        self.lexer.expect(';')
    }

    fn descend(&mut self, levels: usize) -> Result<()> {
        self.depth += levels;
        if self.depth > SCHEMA_DEPTH {
            let reason = format!("the nesting exceeds the limit of {SCHEMA_DEPTH}");
            return Err(self.lexer.error(&reason));
        }
        Ok(())
    }

    /// Calls `statement` for each statement between braces.
    fn block(&mut self, mut statement: impl FnMut(&mut Self) -> Result<()>) -> Result<()> {
        self.lexer.expect('{')?;
        self.descend(1)?;
        while !self.lexer.take('}') {
            if self.lexer.peek().is_none() {
                return Err(self.lexer.error("expected '}'"));
            }
            if !self.lexer.take(';') {
                statement(self)?;
            }
        }
        self.depth -= 1;
        Ok(())
    }

    /// Takes an `option` statement if one is next.
    fn option_statement(&mut self, options: &mut Vec<Setting>) -> Result<bool> {
        let found = self.lexer.keyword("option");
        if found {
            options.push(self.option()?);
            self.lexer.expect(';')?;
        }
        Ok(found)
    }

    /// Takes a message, an enum or an `extend` block if one is next.
    fn declaration(&mut self, nested: &mut Nested) -> Result<bool> {
        if self.lexer.keyword("message") {
            let name = self.lexer.word()?;
            nested.messages.push(*self.message(name)?);
        } else if self.lexer.keyword("enum") {
            nested.enums.push(self.enumeration()?);
        } else if self.lexer.keyword("extend") {
            nested.extends.push(self.extend()?);
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn message(&mut self, name: String) -> Result<Box<Message>> {
        let mut message = Box::<Message>::default();
        message.name = name;
        self.block(|this| {
            if this.option_statement(&mut message.options)?
                || this.declaration(&mut message.nested)?
            {
                return Ok(());
            }
            if this.lexer.keyword("oneof") {
                message.oneofs.push(this.oneof()?);
            } else if this.lexer.keyword("reserved") {
                message.reserved.push(this.spans(true)?);
                this.lexer.expect(';')?;
            } else if this.lexer.keyword("extensions") {
                message.extensions.push(this.extensions()?);
            } else {
                message.fields.push(this.field()?);
            }
            Ok(())
        })?;
        Ok(message)
    }

    fn extensions(&mut self) -> Result<Extensions> {
        let spans = self.spans(false)?;
        let start = self.lexer;
        let options = self.options_and_end()?;
        // Normalization copies the options to each range.
        self.copied_bytes += (spans.len() - 1).saturating_mul(self.lexer.offset() - start.offset());
        if self.copied_bytes > SCHEMA_BYTES {
            return Err(start.error("the options are too long for so many extension ranges"));
        }
        Ok(Extensions { spans, options })
    }

    fn extend(&mut self) -> Result<Extend> {
        let message = self.lexer.word()?;
        let mut fields = Vec::new();
        self.block(|this| {
            let start = this.lexer;
            let field = this.field()?;
            if matches!(field.kind, FieldType::Map(..)) {
                return Err(start.error("an extension cannot be a map"));
            }
            fields.push(field);
            Ok(())
        })?;
        Ok(Extend { message, fields })
    }

    fn oneof(&mut self) -> Result<Oneof> {
        let mut oneof = Oneof {
            name: self.lexer.word()?,
            ..Oneof::default()
        };
        self.block(|this| {
            if !this.option_statement(&mut oneof.options)? {
                let start = this.lexer;
                let field = this.field()?;
                if field.label.is_some() || matches!(field.kind, FieldType::Map(..)) {
                    return Err(start.error("a field of a oneof cannot have a label or be a map"));
                }
                oneof.fields.push(field);
            }
            Ok(())
        })?;
        Ok(oneof)
    }

    fn field(&mut self) -> Result<Field> {
        let labels = [
            ("optional", Label::Optional),
            ("required", Label::Required),
            ("repeated", Label::Repeated),
        ];
        let label = labels.iter().find(|label| self.lexer.keyword(label.0));
        let label = label.map(|label| label.1);
        let mut kind = self.field_type(label)?;
        let mut name = self.lexer.word()?;
        self.lexer.expect('=')?;
        let number = self.lexer.number()?;
        let is = |word| matches!(&kind, FieldType::Named(name) if name == word);
        let mut options = self.options(is("bytes"))?;
        if is("group") && self.lexer.peek() == Some('{') {
            let field_name = name.to_ascii_lowercase();
            kind = FieldType::Group(self.message(name)?);
            name = field_name;
        } else {
            self.lexer.expect(';')?;
        }
        // Confluent prints these two after the other options.
        options.sort_by_key(|option| match (option.custom, option.name.as_str()) {
            (false, "default") => 1,
            (false, "json_name") => 2,
            _ => 0,
        });
        Ok(Field {
            label,
            kind,
            name,
            number,
            options,
        })
    }

    fn field_type(&mut self, label: Option<Label>) -> Result<FieldType> {
        let start = self.lexer;
        let name = self.lexer.word()?;
        if name != "map" || !self.lexer.take('<') {
            return Ok(FieldType::Named(name));
        }
        if label.is_some() {
            return Err(start.error("a map cannot have a label"));
        }
        let key = Scalar::from_name(&self.lexer.word()?).filter(|key| key.is_map_key());
        let key =
            key.ok_or_else(|| start.error("a map's key must be an integer, a bool or a string"))?;
        self.lexer.expect(',')?;
        let value = self.lexer.word()?;
        self.lexer.expect('>')?;
        Ok(FieldType::Map(key, value))
    }

    fn spans(&mut self, with_names: bool) -> Result<Vec<Span>> {
        let mut spans = Vec::new();
        loop {
            spans.push(if with_names && self.lexer.at_string() {
                Span::Name(self.lexer.string()?.text)
            } else {
                let first = self.lexer.number()?;
                if !self.lexer.keyword("to") {
                    Span::Number(first)
                } else if self.lexer.keyword("max") {
                    Span::Range(first, MAX_NUMBER.cast_signed())
                } else {
                    Span::Range(first, self.lexer.number()?)
                }
            });
            if !self.lexer.take(',') {
                return Ok(spans);
            }
        }
    }

    fn enumeration(&mut self) -> Result<Enum> {
        let mut declared = Enum {
            name: self.lexer.word()?,
            ..Enum::default()
        };
        self.block(|this| {
            if this.lexer.keyword("reserved") {
                declared.reserved.push(this.spans(true)?);
                this.lexer.expect(';')?;
            } else if !this.option_statement(&mut declared.options)? {
                let name = this.lexer.word()?;
                this.lexer.expect('=')?;
                declared.constants.push(Constant {
                    name,
                    number: this.lexer.number()?,
                    options: this.options_and_end()?,
                });
            }
            Ok(())
        })?;
        Ok(declared)
    }

    fn service(&mut self) -> Result<Service> {
        let mut service = Service {
            name: self.lexer.word()?,
            ..Service::default()
        };
        self.block(|this| {
            if this.lexer.keyword("rpc") {
                service.methods.push(this.method()?);
            } else if !this.option_statement(&mut service.options)? {
                return Err(this.lexer.error("expected 'rpc' or 'option'"));
            }
            Ok(())
        })?;
        Ok(service)
    }

    fn method(&mut self) -> Result<Method> {
        let name = self.lexer.word()?;
        let request = self.argument()?;
        if !self.lexer.keyword("returns") {
            return Err(self.lexer.error("expected 'returns'"));
        }
        let messages = [request, self.argument()?];
        let mut options = Vec::new();
        if !self.lexer.take(';') {
            self.block(|this| match this.option_statement(&mut options)? {
                true => Ok(()),
                false => Err(this.lexer.error("expected 'option'")),
            })?;
        }
        Ok(Method {
            name,
            messages,
            options,
        })
    }

    fn argument(&mut self) -> Result<Argument> {
        self.lexer.expect('(')?;
        let stream = self.lexer.keyword("stream");
        let message = self.lexer.word()?;
        self.lexer.expect(')')?;
        Ok(Argument { stream, message })
    }

    /// The options in brackets, if there are any. `of_bytes` says that they belong to a `bytes` field.
    fn options(&mut self, of_bytes: bool) -> Result<Vec<Setting>> {
        let mut options = Vec::new();
        if self.lexer.take('[') {
            while !self.lexer.take(']') {
                let mut ahead = self.lexer;
                if of_bytes && ahead.keyword("default") && ahead.take('=') && ahead.at_string() {
                    let bytes = Literal::Bytes(ahead.string()?.bytes);
                    options.push(Setting::standard("default", bytes));
                    self.lexer = ahead;
                } else {
                    options.push(self.option()?);
                }
                if self.lexer.peek() != Some(']') {
                    self.lexer.expect(',')?;
                }
            }
        }
        Ok(options)
    }

    fn options_and_end(&mut self) -> Result<Vec<Setting>> {
        let options = self.options(false)?;
        self.lexer.expect(';')?;
        Ok(options)
    }

    fn option(&mut self) -> Result<Setting> {
        let custom = self.lexer.take('(');
        let name = self.lexer.word()?;
        if custom {
            self.lexer.expect(')')?;
        }
        let mut path = Vec::new();
        while custom && self.lexer.take('.') {
            if self.lexer.take('(') {
                path.push(format!("({})", self.lexer.word()?));
                self.lexer.expect(')')?;
            } else {
                path.push(self.lexer.identifier()?.to_owned());
            }
        }
        self.lexer.expect('=')?;
        // Normalization turns each part of the path into a level of braces.
        self.descend(path.len())?;
        let value = self.literal()?;
        self.depth -= path.len();
        Ok(Setting {
            name,
            custom,
            path,
            value,
        })
    }

    fn literal(&mut self) -> Result<Literal> {
        if self.lexer.at_string() {
            return Ok(Literal::Text(self.lexer.string()?.text));
        }
        let Some(open @ ('{' | '<' | '[')) = self.lexer.peek() else {
            return self.lexer.word().map(Literal::Word);
        };
        self.lexer.expect(open)?;
        self.descend(1)?;
        let literal = match open {
            '{' => self.members('}')?,
            '<' => self.members('>')?,
            _ => {
                let mut elements = Vec::new();
                while !self.lexer.take(']') {
                    elements.push(self.literal()?);
                    self.lexer.take(',');
                }
                Literal::List(elements)
            }
        };
        self.depth -= 1;
        Ok(literal)
    }

    /// The members of a message literal. The values of a key that is repeated become one list.
    fn members(&mut self, close: char) -> Result<Literal> {
        let mut members: Vec<(String, Literal)> = Vec::new();
        let mut positions = BTreeMap::new();
        while !self.lexer.take(close) {
            let key = self.key()?;
            if !matches!(self.lexer.peek(), Some('{' | '<')) {
                self.lexer.expect(':')?;
            }
            let value = self.literal()?;
            let position = *positions.entry(key.clone()).or_insert(members.len());
            if let Some((_, earlier)) = members.get_mut(position) {
                let mut elements =
                    std::mem::replace(earlier, Literal::List(Vec::new())).into_elements();
                elements.extend(value.into_elements());
                *earlier = Literal::List(elements);
            } else {
                members.push((key, value));
            }
            if !self.lexer.take(',') {
                self.lexer.take(';');
            }
        }
        Ok(Literal::Map(members))
    }

    /// The name of a field, of an extension in brackets, or the URL of an `Any` in brackets.
    fn key(&mut self) -> Result<String> {
        if !self.lexer.take('[') {
            return self.lexer.word();
        }
        let mut key = format!("[{}", self.lexer.word()?);
        while self.lexer.take('/') {
            key.push('/');
            key.push_str(&self.lexer.word()?);
        }
        self.lexer.expect(']')?;
        Ok(key + "]")
    }
}
