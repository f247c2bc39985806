//! The tables of `scenario faults KIND` and `scenario fields`, made from the JSON schema of scenario files.

use super::meanings::Meanings;
use interregnum_reports::terminal::{TerminalStyle, table};
use interregnum_sim::registry::{
    AnySystem, Registry, common_counter_names, scenario_schema, system_counter_names,
};
use interregnum_sim::scenario::ChaosKind;
use serde::Serialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The version of the JSON documents.
const VERSION: u32 = 1;

/// The types of values that have no fields, and the table that shows how they are written.
const TARGET: &str = "target";
const DURATION: &str = "duration";
const SHARE: &str = "share";
const VALUE_FORMS: [(&str, &str); 3] = [
    (DURATION, "\"250ms\", \"1.5s\": ns, us or µs, ms, s, m or min, h, d"),
    (SHARE, "\"1%\", \"0.5%\", \"250ppm\""),
    (TARGET, "\"all\", {\"random\": 2}, {\"node\": 1}: `scenario faults` lists them all"),
];

/// The fields of one kind of fault.
#[derive(Debug, Serialize)]
pub(super) struct FaultFields {
    version: u32,
    command: &'static str,
    kind: String,
    what: String,
    /// The description of the fault's object.
    about: String,
    fields: Vec<Field>,
    /// The fields of every kind of fault, such as `at`.
    any: Vec<Field>,
    /// The fields of values that are objects.
    values: ObjectFields,
}

/// The fields for one system: its settings and its workload.
#[derive(Debug, Serialize)]
pub(super) struct SystemFields {
    version: u32,
    command: &'static str,
    system: &'static str,
    about: &'static str,
    settings: Vec<Field>,
    workload: Vec<Field>,
    /// The fields of values that are objects.
    values: ObjectFields,
    counts: CountNames,
    #[serde(flatten)]
    meanings: Meanings,
}

/// The fields that do not depend on the system: all of them, or one with everything in it.
#[derive(Debug, Serialize)]
pub(super) struct ScenarioFields {
    version: u32,
    command: &'static str,
    fields: Vec<Field>,
    /// The fields of values that are objects.
    values: ObjectFields,
    /// The names for `expect.at_least` and `expect.at_most`, if `expect` is among the fields.
    #[serde(skip_serializing_if = "CountNames::is_empty")]
    counts: CountNames,
    #[serde(flatten)]
    meanings: Option<Meanings>,
}

/// The names that `expect.at_least` and `expect.at_most` accept: `any system` has those of every run, each system has its own.
type CountNames = BTreeMap<&'static str, Vec<&'static str>>;

#[derive(Debug, Serialize)]
struct Field {
    field: String,
    value: String,
    needed: bool,
    default: Option<Value>,
    what: String,
}

impl FaultFields {
    pub(super) fn of(registry: &Registry, kind: &str) -> Self {
        let schema = scenario_schema(registry);
        let mut reader = SchemaReader { defs: &schema["$defs"], objects: BTreeMap::new() };
        let fault = &reader.defs["Fault"];
        let (described, _) = reader.resolve(&fault["properties"][kind]);
        let fields = reader.fields_of(described);
        let mut any = reader.fields_of(fault);
        any.retain(|field| ChaosKind::of_field(&field.field).is_none());
        let used_types: Vec<_> =
            fields.iter().chain(&any).map(|field| field.value.clone()).collect();
        // Leaves out values that only other kinds of faults use.
        let mut values = BTreeMap::new();
        for name in &used_types {
            reader.move_fields(name, &mut values);
        }
        Self {
            version: VERSION,
            command: "scenario faults",
            kind: kind.to_owned(),
            what: one_line(&fault["properties"][kind]["description"]),
            about: one_line(&described["description"]),
            fields,
            any,
            values,
        }
    }

    pub(super) fn text(&self, style: TerminalStyle) -> String {
        let mut text = format!("  {}\n  {}\n", self.what, self.about);
        let table = |name: &str, fields: &[Field]| fields_table(style, name, fields, &self.values);
        text += &table(&self.kind, &self.fields);
        for (name, fields) in &self.values {
            text += &table(name, fields);
        }
        text + &table("any fault", &self.any) + &forms_table(style, &VALUE_FORMS)
    }
}

impl ScenarioFields {
    /// Describes the field with this name, or all fields without a name. Returns nothing if there is no such field.
    pub(super) fn of(registry: &Registry, name: Option<&str>) -> Option<Self> {
        let schema = scenario_schema(registry);
        let mut reader = SchemaReader { defs: &schema["$defs"], objects: BTreeMap::new() };
        let mut fields = reader.fields_of(&schema);
        let mut values = BTreeMap::new();
        fields.retain(|field| name.is_none_or(|name| field.field == name));
        // `scenario faults` describes the kinds of faults.
        reader.objects.remove("fault");
        if name.is_some() {
            for field in &fields {
                reader.move_fields(&field.value, &mut values);
            }
        }
        let version = VERSION;
        let command = "scenario fields";
        let shows_counts = fields.iter().any(|field| field.field == "expect");
        let counts = if shows_counts { count_names(registry.iter()) } else { CountNames::new() };
        let meanings = shows_counts.then(|| Meanings::of(None));
        (!fields.is_empty()).then_some(Self { version, command, fields, values, counts, meanings })
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().map(|field| field.field.as_str())
    }

    pub(super) fn text(&self, style: TerminalStyle) -> String {
        let mut text = fields_table(style, "scenario", &self.fields, &self.values);
        for (name, fields) in &self.values {
            text += &fields_table(style, name, fields, &self.values);
        }
        let all = std::iter::once(&self.fields).chain(self.values.values());
        text += &forms_table(style, &used_forms(all.flatten()));
        if let Some(meanings) = &self.meanings {
            text += &meanings.text(style);
        }
        text
    }
}

impl SystemFields {
    pub(super) fn of(system: &dyn AnySystem) -> Self {
        let mut values = BTreeMap::new();
        let mut fields = |schema: Value| {
            let mut reader = SchemaReader { defs: &schema["$defs"], objects: BTreeMap::new() };
            let fields = reader.fields_of(&schema);
            values.append(&mut reader.objects);
            fields
        };
        let settings = fields(system.settings_schema().to_value());
        let workload = fields(system.workload_schema().to_value());
        Self {
            version: VERSION,
            command: "scenario fields",
            system: system.id(),
            about: system.about(),
            settings,
            workload,
            values,
            counts: count_names([system]),
            meanings: Meanings::of(Some(system)),
        }
    }

    pub(super) fn text(&self, style: TerminalStyle) -> String {
        let mut text = format!("  {}: {}\n", self.system, self.about);
        for (name, fields) in [("settings", &self.settings), ("workload", &self.workload)] {
            if fields.is_empty() {
                text += &format!("\n  {name}: none\n");
            } else {
                text += &fields_table(style, name, fields, &self.values);
            }
        }
        for (name, fields) in &self.values {
            text += &fields_table(style, name, fields, &self.values);
        }
        let all = [&self.settings, &self.workload].into_iter().chain(self.values.values());
        text + &forms_table(style, &used_forms(all.flatten())) + &self.meanings.text(style)
    }
}

/// The fields of values that are objects, by the name of the value.
type ObjectFields = BTreeMap<String, Vec<Field>>;

fn fields_table(
    style: TerminalStyle,
    name: &str,
    fields: &[Field],
    values: &ObjectFields,
) -> String {
    let rows: Vec<_> = fields.iter().map(|field| field.row(values)).collect();
    format!("\n{}", table(style, &[name, "Value", "Default", "Meaning"], &rows))
}

/// Returns the names of all counts in runs of these systems. Each property has one: how often it was exercised.
fn count_names<'s>(systems: impl IntoIterator<Item = &'s dyn AnySystem>) -> CountNames {
    let of_systems = systems.into_iter().map(|system| {
        let properties = system.properties().into_iter().map(|property| property.id);
        (system.id(), system_counter_names(system).into_iter().chain(properties).collect())
    });
    let mut common = common_counter_names();
    common.extend(["probe:NAME", "rare-path:NAME"]);
    of_systems.chain([("any system", common)]).collect()
}

/// Returns the rows of [`VALUE_FORMS`] for the values of these fields.
fn used_forms<'f>(fields: impl Iterator<Item = &'f Field>) -> Vec<(&'static str, &'static str)> {
    let fields: Vec<_> = fields.collect();
    let is_used = |(name, _): &(&str, &str)| fields.iter().any(|field| field.value == *name);
    VALUE_FORMS.into_iter().filter(is_used).collect()
}

/// Formats the table that shows how simple values are written.
fn forms_table(style: TerminalStyle, forms: &[(&str, &str)]) -> String {
    if forms.is_empty() {
        return String::new();
    }
    let rows = forms.iter().map(|(name, form)| vec![(*name).to_owned(), (*form).to_owned()]);
    let rows: Vec<_> = rows.collect();
    format!("\n{}", table(style, &["Value", "Written as"], &rows))
}

impl Field {
    fn row(&self, values: &ObjectFields) -> Vec<String> {
        let default = match &self.default {
            Some(Value::Object(fields)) => self.format_changed_fields(fields, values),
            Some(value) => value.to_string(),
            None if self.needed => "required".to_owned(),
            None => "–".to_owned(),
        };
        vec![self.field.clone(), self.value.clone(), default, self.what.clone()]
    }

    /// Formats a default that is an object. Shows only fields that differ from the defaults in the object's own table.
    fn format_changed_fields(&self, fields: &Map<String, Value>, values: &ObjectFields) -> String {
        let default_fields = values.get(&self.value).map_or(&[][..], Vec::as_slice);
        let is_default = |name: &str, value: &Value| {
            let field = default_fields.iter().find(|field| field.field == name);
            field.is_some_and(|field| field.default.as_ref().unwrap_or(&Value::Null) == value)
        };
        let changed = fields.iter().filter(|(name, value)| !is_default(name, value));
        let changed: Vec<_> = changed.map(|(name, value)| format!("{name} {value}")).collect();
        if changed.is_empty() { "as below".to_owned() } else { changed.join(", ") }
    }
}

/// Reads fields from the JSON schema.
struct SchemaReader<'s> {
    /// The definitions that the schema refers to.
    defs: &'s Value,
    /// The fields of the objects found so far, by the name of their type.
    objects: ObjectFields,
}

impl<'s> SchemaReader<'s> {
    /// Follows a reference, optional or not. Returns the definition and its name.
    fn resolve(&self, schema: &'s Value) -> (&'s Value, Option<&'s str>) {
        let reference = schema["anyOf"]
            .as_array()
            .and_then(|all| all.iter().find(|one| one["$ref"].is_string()));
        let name =
            reference.unwrap_or(schema)["$ref"].as_str().and_then(|path| path.rsplit('/').next());
        name.map_or((schema, None), |name| (&self.defs[name], Some(name)))
    }

    /// Returns the fields of an object, required ones first.
    fn fields_of(&mut self, object: &'s Value) -> Vec<Field> {
        let needed = object["required"].as_array().map_or(&[][..], Vec::as_slice);
        let named = object["properties"].as_object().into_iter().flatten();
        let mut fields: Vec<_> = named
            .map(|(name, schema)| Field {
                field: name.clone(),
                value: self.type_name(schema),
                needed: needed.iter().any(|needed| needed == name),
                default: schema.get("default").filter(|value| !value.is_null()).cloned(),
                what: one_line(&schema["description"]),
            })
            .collect();
        fields.sort_by_key(|field| !field.needed);
        fields
    }

    /// Returns the name of a value's type as the tables show it: `number`, `lease`, `list of target` or all allowed
    /// values of an enum. If the type is an object, its fields are added to `objects`, so that they get a table.
    fn type_name(&mut self, schema: &'s Value) -> String {
        let (schema, name) = self.resolve(schema);
        let has_type = |kind: &str| {
            schema["type"] == kind
                || schema["type"].as_array().is_some_and(|all| all.iter().any(|one| one == kind))
        };
        if let Some(name) = name {
            let variants = schema["oneOf"].as_array().into_iter().flatten();
            let allowed_values: Vec<_> =
                variants.filter_map(|variant| variant.get("const")).map(Value::to_string).collect();
            if !allowed_values.is_empty() {
                return allowed_values.join(" or ");
            }
            // `LeaseSettings` is shown as `lease`.
            let name = name.trim_end_matches("Settings").to_lowercase();
            if name != TARGET && !self.objects.contains_key(&name) {
                // Types may contain themselves, so the name is entered before the fields are read.
                self.objects.insert(name.clone(), Vec::new());
                let fields = self.fields_of(schema);
                self.objects.insert(name.clone(), fields);
            }
            return name;
        }
        match schema["pattern"].as_str() {
            Some(pattern) if pattern.contains("ppm") => SHARE.to_owned(),
            Some(pattern) if pattern.contains("ms") => DURATION.to_owned(),
            _ if has_type("array") => format!("list of {}", self.type_name(&schema["items"])),
            _ if has_type("integer") => "number".to_owned(),
            _ if has_type("boolean") => "true or false".to_owned(),
            _ if has_type("object") => "object".to_owned(),
            _ => "text".to_owned(),
        }
    }

    /// Moves the fields of the object with this type name, and of all objects in it, to `used_objects`.
    fn move_fields(&mut self, type_name: &str, used_objects: &mut ObjectFields) {
        let type_name = type_name.trim_start_matches("list of ");
        let Some(fields) = self.objects.remove(type_name) else { return };
        for field in &fields {
            self.move_fields(&field.value, used_objects);
        }
        used_objects.insert(type_name.to_owned(), fields);
    }
}

fn one_line(description: &Value) -> String {
    description.as_str().unwrap_or_default().replace('\n', " ")
}
