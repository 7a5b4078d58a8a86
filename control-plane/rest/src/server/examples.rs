//! How each call is made, in some languages: written from its description.

use std::fmt::Write as _;

use serde_json::{Map, Value, json};

use super::paths::HOME;

/// What a call is made with.
struct Sample {
    method: String,
    path: String,
    headers: Vec<(&'static str, String)>,
    body: Option<Body>,
}

/// What a call is sent with.
enum Body {
    Json(Value),
    Text(String),
    /// What is in the field `file` is the name of a file.
    Form(Map<String, Value>),
}

/// Where a control plane is, in examples.
const HOST: &str = "http://127.0.0.1:4500";

const JSON: &str = "application/json";
const TEXT: &str = "text/plain";
const FORM: &str = "multipart/form-data";

/// A blob, in examples.
const BLOB: &str = "AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc";

/// Example values of the path parameters other than `{id}`.
const PATH_PARAMS: [(&str, &str); 5] = [
    ("{site}", "example"),
    ("{deploy}", "4f8k2m9q1r7t"),
    ("{host}", "www.example.com"),
    ("{version}", "1"),
    ("{uploadUrl}", "url-4f8k2m9q1r7t5v3w6x0y4f8k2m9q1r7t"),
];

/// Samples of a call, as documentation tools read them.
pub(super) fn of(path: &str, method: &str, call: &Value, schemas: &Value) -> Value {
    let body = body(call, schemas);
    let mut headers = vec![("X-API-Key", String::new())];
    if call["security"] == json!([{}]) {
        headers.clear();
    }
    let parameters = call["parameters"].as_array().map(Vec::as_slice).unwrap_or_default();
    if parameters.iter().any(|it| it["name"] == "If-Match" && it["required"] == true) {
        // Of nothing that there is, so that an example which is run as it stands replaces nothing.
        headers.push(("If-Match", "\"r1000000\"".to_owned()));
    }
    if let Some(kind) = body.as_ref().and_then(Body::kind) {
        headers.push(("Content-Type", kind.to_owned()));
    }
    let path = format!("{HOME}{}", path.replace("{id}", thing(path)));
    let path = PATH_PARAMS.iter().fold(path, |path, (name, value)| path.replace(name, value));
    let sample = Sample { method: method.to_ascii_uppercase(), path, headers, body };
    json!([
        {"lang": "Shell", "label": "curl", "source": sample.curl()},
        {"lang": "JavaScript", "label": "JavaScript", "source": sample.javascript()},
        {"lang": "Python", "label": "Python", "source": sample.python()},
        {"lang": "PHP", "label": "PHP", "source": sample.php()},
    ])
}

/// What a page that lets people try a call fills in: else it makes something up of each field that there is, such
/// as a purge of everything by force.
pub(crate) fn fill_in(call: &mut Value, schemas: &Value) {
    if let Some(body) = body(call, schemas) {
        let (kind, value) = match body {
            Body::Json(value) => (JSON, value),
            Body::Text(text) => (TEXT, text.into()),
            Body::Form(fields) => (FORM, fields.into()),
        };
        call["requestBody"]["content"][kind]["example"] = value;
    }
}

fn body(call: &Value, schemas: &Value) -> Option<Body> {
    let of = |kind| {
        let schema = field(call, &["requestBody", "content", kind, "schema"])?;
        example(&Value::Object(schema.clone()), schemas, 0)
    };
    if let Some(value) = of(JSON) {
        return Some(Body::Json(value));
    }
    if let Some(Value::Object(fields)) = of(FORM) {
        return Some(Body::Form(fields));
    }
    Some(Body::Text(of(TEXT)?.as_str()?.to_owned()))
}

/// What an id in a path may be.
fn thing(path: &str) -> &'static str {
    match path.split('/').nth(1).unwrap_or_default() {
        // As above: a key "ci" may well be in use.
        "keys" | "tenants" | "people" | "trust-rules" => "example",
        "logins" => "BCDF-GHJK",
        "sessions" => "ses_01jd8m5x2q9v7k3w4r6t8y0z",
        "purges" | "changes" => "chg_01jd8m5x2q9v7k3w4r6t8y0z1a",
        "preload" => "pre_01jd8m5x2q9v7k3w4r6t8y0z1a",
        "hooks" => "4f8k2m9q1r",
        "webhooks" => "whk_01jd8m5x2q9v7k3w4r6t8y0z",
        "deliveries" => "msg_01jd8m5x2q9v7k3w4r6t8y0z",
        "vaults" | "reserved-names" | "nodes" | "regions" | "alert-rules" | "alert-channels" => {
            "example"
        }
        "silences" => "sil_01jd8m5x2q9v7k3w4r6t8y0z",
        "imports" => "imp_01jd8m5x2q9v7k3w4r6t8y0z",
        "files" => "fil_01jd8m5x2q9v7k3w4r6t8y0z",
        "uploads" => "01jd8m5x2q9v7k3w4r6t8y0z1a5b7c9d",
        _ => BLOB,
    }
}

/// What a schema's examples say, as deep as people read.
fn example(schema: &Value, schemas: &Value, depth: u8) -> Option<Value> {
    if depth > 4 {
        return None;
    }
    if let Some(example) = schema.get("example") {
        return Some(example.clone());
    }
    if let Some(name) = schema["$ref"].as_str().and_then(|it| it.rsplit('/').next()) {
        return example(schemas.get(name)?, schemas, depth + 1);
    }
    let choices = ["oneOf", "anyOf", "allOf"].iter().find_map(|it| schema.get(*it)?.as_array());
    if let Some(choices) = choices {
        return choices.iter().find_map(|choice| example(choice, schemas, depth + 1));
    }
    if let Some(items) = schema.get("items") {
        return example(items, schemas, depth + 1).map(|item| json!([item]));
    }
    let properties = schema.get("properties")?.as_object()?;
    let of = |(name, schema): (&String, &Value)| {
        example(schema, schemas, depth + 1).map(|value| (name.clone(), value))
    };
    let object: Map<String, Value> = properties.iter().filter_map(of).collect();
    (!object.is_empty()).then_some(Value::Object(object))
}

impl Body {
    /// What it says to be; a form says that itself, and how its parts are told apart.
    const fn kind(&self) -> Option<&'static str> {
        match self {
            Self::Json(_) => Some(JSON),
            Self::Text(_) => Some(TEXT),
            Self::Form(_) => None,
        }
    }

    /// As one text, if it is one.
    fn text(&self) -> Option<String> {
        match self {
            Self::Json(value) => Some(value.to_string()),
            Self::Text(text) => Some(text.clone()),
            Self::Form(_) => None,
        }
    }

    /// The fields of a form, each with whether it is a file.
    fn fields(&self) -> Vec<(&str, String, bool)> {
        let Self::Form(fields) = self else { return Vec::new() };
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        fields.iter().map(|(name, value)| (name.as_str(), text(value), name == "file")).collect()
    }
}

impl Sample {
    fn text(&self) -> Option<String> {
        self.body.as_ref().and_then(Body::text)
    }

    fn fields(&self) -> Vec<(&str, String, bool)> {
        self.body.as_ref().map(Body::fields).unwrap_or_default()
    }

    fn curl(&self) -> String {
        let Self { method, path, headers, .. } = self;
        let mut text = format!("curl -X {method} \"{HOST}{path}\"");
        for (name, value) in headers {
            match value.is_empty() {
                true => put(&mut text, format_args!(" \\\n  -H \"{name}: $WCDN_API_KEY\"")),
                false => put(&mut text, format_args!(" \\\n  -H '{name}: {value}'")),
            }
        }
        for (name, value, is_file) in self.fields() {
            let at = if is_file { "@" } else { "" };
            put(&mut text, format_args!(" \\\n  -F '{name}={at}{value}'"));
        }
        if let Some(body) = self.text() {
            put(&mut text, format_args!(" \\\n  -d '{}'", body.replace('\'', "'\\''")));
        }
        text
    }

    fn javascript(&self) -> String {
        let Self { method, path, headers, .. } = self;
        let (mut text, fields) = (String::new(), self.fields());
        if !fields.is_empty() {
            text.push_str("const form = new FormData();\n");
        }
        for (name, value, is_file) in &fields {
            let value = match is_file {
                true => format!("new File([\"file content\"], {})", json!(value)),
                false => json!(value).to_string(),
            };
            put(&mut text, format_args!("form.append({}, {value});\n", json!(name)));
        }
        put(&mut text, format_args!("const response = await fetch(\"{HOST}{path}\", {{\n"));
        put(&mut text, format_args!("  method: \"{method}\",\n  headers: {{\n"));
        for (name, value) in headers {
            match value.is_empty() {
                true => put(&mut text, format_args!("    \"{name}\": process.env.WCDN_API_KEY,\n")),
                false => put(&mut text, format_args!("    \"{name}\": {},\n", json!(value))),
            }
        }
        text.push_str("  },\n");
        match &self.body {
            Some(Body::Json(value)) => {
                put(&mut text, format_args!("  body: JSON.stringify({value}),\n"));
            }
            Some(Body::Text(lines)) => {
                put(&mut text, format_args!("  body: {},\n", json!(lines)));
            }
            Some(Body::Form(_)) => text.push_str("  body: form,\n"),
            None => {}
        }
        text.push_str("});\nconsole.log(response.status, await response.text());");
        text
    }

    fn python(&self) -> String {
        let Self { method, path, headers, .. } = self;
        let mut text = "import os\n\nimport requests\n\nresponse = requests.request(\n".to_owned();
        put(&mut text, format_args!("    \"{method}\",\n    \"{HOST}{path}\",\n    headers={{\n"));
        for (name, value) in headers {
            match value.is_empty() {
                true => {
                    put(
                        &mut text,
                        format_args!("        \"{name}\": os.environ[\"WCDN_API_KEY\"],\n"),
                    );
                }
                false => put(&mut text, format_args!("        \"{name}\": {},\n", json!(value))),
            }
        }
        text.push_str("    },\n");
        if let Some(body) = self.text() {
            put(&mut text, format_args!("    data={},\n", json!(body)));
        }
        let fields = self.fields();
        let of = |files: bool| fields.iter().filter(move |(_, _, is_file)| *is_file == files);
        let texts: Map<String, Value> =
            of(false).map(|(name, value, _)| ((*name).to_owned(), json!(value))).collect();
        if !texts.is_empty() {
            put(&mut text, format_args!("    data={},\n", Value::from(texts)));
        }
        for (name, value, _) in of(true) {
            let (name, value) = (json!(name), json!(value));
            put(&mut text, format_args!("    files={{{name}: open({value}, \"rb\")}},\n"));
        }
        text.push_str("    timeout=30,\n)\nprint(response.status_code, response.text)");
        text
    }

    fn php(&self) -> String {
        let Self { method, path, headers, .. } = self;
        let mut text = format!("<?php\n$curl = curl_init(\"{HOST}{path}\");\n");
        put(&mut text, format_args!("curl_setopt($curl, CURLOPT_CUSTOMREQUEST, \"{method}\");\n"));
        text.push_str("curl_setopt($curl, CURLOPT_RETURNTRANSFER, true);\n");
        text.push_str("curl_setopt($curl, CURLOPT_HTTPHEADER, [\n");
        for (name, value) in headers {
            match value.is_empty() {
                true => {
                    put(&mut text, format_args!("    \"{name}: \" . getenv(\"WCDN_API_KEY\"),\n"));
                }
                false => put(&mut text, format_args!("    '{name}: {value}',\n")),
            }
        }
        text.push_str("]);\n");
        if let Some(body) = self.text() {
            let body = body.replace('\\', "\\\\").replace('\'', "\\'");
            put(&mut text, format_args!("curl_setopt($curl, CURLOPT_POSTFIELDS, '{body}');\n"));
        }
        let field = |(name, value, is_file): &(&str, String, bool)| match is_file {
            true => format!("'{name}' => new CURLFile('{value}')"),
            false => format!("'{name}' => '{value}'"),
        };
        let fields: Vec<String> = self.fields().iter().map(field).collect();
        if !fields.is_empty() {
            let fields = fields.join(", ");
            put(&mut text, format_args!("curl_setopt($curl, CURLOPT_POSTFIELDS, [{fields}]);\n"));
        }
        text.push_str("echo curl_exec($curl);");
        text
    }
}

fn put(text: &mut String, more: std::fmt::Arguments<'_>) {
    text.write_fmt(more).expect("writing to a string succeeds");
}

/// An object's field, for whoever reads the description.
pub(crate) fn field<'a>(object: &'a Value, path: &[&str]) -> Option<&'a Map<String, Value>> {
    path.iter().try_fold(object, |value, name| value.get(*name))?.as_object()
}
