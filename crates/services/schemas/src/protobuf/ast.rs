//! The declarations of a `.proto` file, as they were written. Comments and layout are not kept.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Syntax {
    Proto2,
    Proto3,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct File {
    pub(super) syntax: Option<Syntax>,
    /// Empty if the file has none.
    pub(super) package: String,
    pub(super) imports: Vec<String>,
    pub(super) public_imports: Vec<String>,
    pub(super) options: Vec<Setting>,
    pub(super) nested: Nested,
    pub(super) services: Vec<Service>,
}

impl File {
    pub(super) fn is_proto3(&self) -> bool {
        self.syntax == Some(Syntax::Proto3)
    }
}

/// The declarations that both a file and a message can hold.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Nested {
    pub(super) messages: Vec<Message>,
    pub(super) enums: Vec<Enum>,
    pub(super) extends: Vec<Extend>,
}

impl Nested {
    pub(super) fn extension_fields(&self) -> impl Iterator<Item = &Field> {
        self.extends.iter().flat_map(|extend| &extend.fields)
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Message {
    pub(super) name: String,
    /// One list for each `reserved` statement.
    pub(super) reserved: Vec<Vec<Span>>,
    pub(super) options: Vec<Setting>,
    /// The fields outside of oneofs.
    pub(super) fields: Vec<Field>,
    pub(super) oneofs: Vec<Oneof>,
    pub(super) extensions: Vec<Extensions>,
    pub(super) nested: Nested,
}

impl Message {
    /// The members of the oneofs, each with the index of its oneof, and then the other fields.
    pub(super) fn all_fields(&self) -> impl Iterator<Item = (Option<usize>, &Field)> {
        let oneofs = self.oneofs.iter().enumerate();
        oneofs
            .flat_map(|(index, oneof)| oneof.fields.iter().map(move |field| (Some(index), field)))
            .chain(self.fields.iter().map(|field| (None, field)))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Label {
    Optional = 1,
    Required = 2,
    Repeated = 3,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Field {
    pub(super) label: Option<Label>,
    pub(super) kind: FieldType,
    pub(super) name: String,
    pub(super) number: i32,
    /// This includes `default` and `json_name`.
    pub(super) options: Vec<Setting>,
}

impl Field {
    pub(super) fn group(&self) -> Option<&Message> {
        match &self.kind {
            FieldType::Group(body) => Some(body),
            _ => None,
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum FieldType {
    /// A scalar, a message or an enum.
    Named(String),
    Map(Scalar, String),
    Group(Box<Message>),
}

/// A scalar type. The discriminant is its number in a descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scalar {
    Double = 1,
    Float = 2,
    Int64 = 3,
    Uint64 = 4,
    Int32 = 5,
    Fixed64 = 6,
    Fixed32 = 7,
    Bool = 8,
    String = 9,
    Bytes = 12,
    Uint32 = 13,
    Sfixed32 = 15,
    Sfixed64 = 16,
    Sint32 = 17,
    Sint64 = 18,
}

impl Scalar {
    pub(super) const ALL: [(Self, &str); 15] = [
        (Self::String, "string"),
        (Self::Int32, "int32"),
        (Self::Int64, "int64"),
        (Self::Bool, "bool"),
        (Self::Double, "double"),
        (Self::Float, "float"),
        (Self::Bytes, "bytes"),
        (Self::Uint32, "uint32"),
        (Self::Uint64, "uint64"),
        (Self::Sint32, "sint32"),
        (Self::Sint64, "sint64"),
        (Self::Fixed32, "fixed32"),
        (Self::Fixed64, "fixed64"),
        (Self::Sfixed32, "sfixed32"),
        (Self::Sfixed64, "sfixed64"),
    ];

    pub(super) fn from_name(name: &str) -> Option<Self> {
        let known = Self::ALL.iter().find(|known| known.1 == name);
        known.map(|known| known.0)
    }

    pub(super) fn name(self) -> &'static str {
        let known = Self::ALL.iter().find(|known| known.0 == self);
        known.map_or("", |known| known.1)
    }

    pub(super) fn is_map_key(self) -> bool {
        !matches!(self, Self::Double | Self::Float | Self::Bytes)
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Oneof {
    pub(super) name: String,
    pub(super) options: Vec<Setting>,
    pub(super) fields: Vec<Field>,
}

/// An element of a `reserved` or an `extensions` statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Span {
    Number(i32),
    /// Both ends are included.
    Range(i32, i32),
    Name(String),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Extensions {
    pub(super) spans: Vec<Span>,
    pub(super) options: Vec<Setting>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Extend {
    pub(super) message: String,
    pub(super) fields: Vec<Field>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Enum {
    pub(super) name: String,
    pub(super) reserved: Vec<Vec<Span>>,
    pub(super) options: Vec<Setting>,
    pub(super) constants: Vec<Constant>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Constant {
    pub(super) name: String,
    pub(super) number: i32,
    pub(super) options: Vec<Setting>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Service {
    pub(super) name: String,
    pub(super) options: Vec<Setting>,
    pub(super) methods: Vec<Method>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Method {
    pub(super) name: String,
    /// The request and the response.
    pub(super) messages: [Argument; 2],
    pub(super) options: Vec<Setting>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Argument {
    pub(super) stream: bool,
    pub(super) message: String,
}

/// An option, such as `(a.b).c = 1`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Setting {
    /// The first part of the name, without parentheses.
    pub(super) name: String,
    /// Whether the name is in parentheses.
    pub(super) custom: bool,
    /// The further parts of the name, with their parentheses.
    pub(super) path: Vec<String>,
    pub(super) value: Literal,
}

impl Setting {
    pub(super) fn standard(name: &str, value: Literal) -> Self {
        Self {
            name: name.to_owned(),
            custom: false,
            path: Vec::new(),
            value,
        }
    }
}

/// The value of the last standard option with this name.
pub(super) fn option<'a>(options: &'a [Setting], name: &str) -> Option<&'a Literal> {
    let mut options = options.iter();
    let found = options.rfind(|option| !option.custom && option.name == name);
    found.map(|option| &option.value)
}

/// The value of a standard option that is `true` or `false`.
pub(super) fn flag(options: &[Setting], name: &str) -> Option<bool> {
    match option(options, name)? {
        Literal::Word(word) | Literal::Text(word) => word.parse().ok(),
        _ => None,
    }
}

/// The value of an option.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Literal {
    Text(String),
    /// The default of a `bytes` field.
    Bytes(Vec<u8>),
    /// A number, a boolean or an enum constant.
    Word(String),
    /// The keys are distinct.
    Map(Vec<(String, Self)>),
    List(Vec<Self>),
}

impl Literal {
    /// The elements of a list, or else the value itself.
    pub(super) fn elements(&self) -> &[Self] {
        match self {
            Self::List(elements) => elements,
            other => std::slice::from_ref(other),
        }
    }

    pub(super) fn into_elements(self) -> Vec<Self> {
        match self {
            Self::List(elements) => elements,
            other => vec![other],
        }
    }
}
