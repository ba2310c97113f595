//! Indexes, documents and queries. The index `spare` has the options that the evaluator does not know.

use serde_json::{Map, Value as Json};

use super::Family;
use super::template::Draft;
use crate::search::Question;
use crate::search::schema::{self, FIELDS, FIRST_FIELDS, Field, INDEXES, MARKERS, PREFIX};
use crate::search::words::word;

pub const KIND: &str = "search";
/// The number of documents of each type, for each hash tag.
const DOCUMENTS: usize = 14;

pub const WRITES: &[&str] = &[
    "HSET @hash @fields",
    "HSET @hash @fields",
    "HSET @hash @field-and-value",
    "HDEL @hash @field",
    "HINCRBY @hash price 1",
    "HPEXPIRE @hash @ttl FIELDS 2 title @field",
    "JSON.SET @tree $ @object",
    "JSON.SET @tree @path-and-value",
    "JSON.DEL|JSON.CLEAR @tree $.price|$.colour|$.graph",
    "PEXPIRE @hash|@tree @ttl",
    "DEL|UNLINK|PERSIST @hash|@tree",
    "RENAME @hash|@tree @hash|@tree",
    "COPY @hash @hash REPLACE",
];

pub(super) const SEARCH: Family = Family {
    kind: KIND,
    fills: &[
        "HSET @hash @fields",
        "HSET @hash @fields",
        "HSET @hash @fields",
        "JSON.SET @tree $ @object",
        "JSON.SET @tree $ @object",
        "FT.CREATE @of-hashes",
        "FT.CREATE @of-json",
        "FT.CREATE @of-spare",
        // These come and go, so a node that has missed some writes has other indexes than its primary.
        "FT.CREATE|FT._CREATEIFNX x|y|z PREFIX 1 unnoted:none SCHEMA title TEXT",
        "FT.DROPINDEX x|y|z",
        "FT.ALIASADD one spare",
        "FT.DICTADD words sea",
        "@write",
        "@question",
    ],
    requests: &[
        "FT.CREATE @of-hashes|@of-json|@of-spare",
        "FT._CREATEIFNX @of-hashes|@of-json|@of-spare",
        "FT.ALTER @addition",
        "FT._ALTERIFNX @addition",
        "FT.DROPINDEX @dropped",
        "FT.DROPINDEX @dropped [DD]",
        "FT._DROPINDEXIFX @dropped",
        "FT.DROP spare [KEEPDOCS]",
        "FT._DROPIFX spare [KEEPDOCS]",
        "FT.ALIASADD one|two @any-index",
        "FT._ALIASADDIFNX one|two @any-index",
        "FT.ALIASUPDATE one|two @any-index",
        "FT.ALIASDEL one|two",
        "FT._ALIASDELIFX one|two",
        "FT.SYNUPDATE spare 1|2 {@word}",
        "FT.DICTADD words {@word}",
        "FT.DICTDEL words sea {@word}",
        "FT.DEL hashes @hash",
        "FT.SEARCH @any-index|one @word [HIGHLIGHT] [SUMMARIZE] [SCORER TFIDF|DISMAX] [SORTBY title] [TIMEOUT 1]",
        "FT.AGGREGATE @any-index *|@word GROUPBY 1 @@price REDUCE COUNT 0 [WITHCURSOR COUNT 1 MAXIDLE 500]",
        "FT.HYBRID @any-index SEARCH @word VSIM @@graph|@@flat $v PARAMS 2 v @blob",
        "FT.CURSOR GC @any-index 0",
        "FT.PROFILE @any-index SEARCH|AGGREGATE QUERY @word",
        "FT.EXPLAIN @any-index @word",
        "FT.EXPLAINCLI @any-index @word",
        "FT.SPELLCHECK @any-index wal|see [TERMS INCLUDE words]",
        "FT.TAGVALS @any-index colour",
        "FT.GET hashes @hash",
        "FT.MGET hashes {@hash}",
        "FT.INFO @any-index|one",
        "FT.SYNDUMP spare",
        "FT.DICTDUMP words",
        "FT.CONFIG GET TIMEOUT",
        "FT._LIST",
        "FT._EXPORT [ALL]",
        "FT._SYNC VERSIONS 0",
        "FT._SHARDQUERY @any-index @text",
        "FT._SHARDTERMS @any-index TAGS colour",
        "FT.ADD hashes @hash 1 FIELDS title sea",
    ],
};

pub(super) const SUGGESTIONS: Family = Family {
    kind: "suggestions",
    fills: &["FT.SUGADD @key sea 1", "FT.SUGADD @key @word 2"],
    requests: &[
        "FT.SUGADD @key @word 1|2.5|0.1 [INCR] [PAYLOAD @text]",
        "FT.SUGDEL @key sea|@word",
        "FT.SUGGET @key w|ru|@word [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX 2]",
        "FT.SUGLEN @key",
    ],
};

impl Draft<'_> {
    /// False if the placeholder is none of search.
    pub(super) fn add_of_search(&mut self, name: &str) -> bool {
        match name {
            "any-index" => self.add("hashes|json|spare"),
            "dropped" => self.add("hashes|json|spare|spare|spare|spare"),
            "of-hashes" | "of-json" => self.add_definition(name == "of-json"),
            "of-spare" => self.add_spare(),
            "addition" => self.add_addition(),
            "question" => self.words.extend(Question::new(self.random.word() >> 1).request()),
            "@price" | "@graph" | "@flat" => self.push(name),
            "write" => {
                let template = *self.random.pick(WRITES);
                self.add(template);
            }
            _ => return self.of_document(name).map(|words| self.words.extend(words)).is_some(),
        }
        true
    }

    /// The first keys are also those of the commands for any type, such as RESTORE.
    fn of_document(&mut self, name: &str) -> Option<Vec<Vec<u8>>> {
        let Draft { values, random, .. } = self;
        let key = |number: usize| format!("{}{number}", values.prefix(KIND)).into();
        let field = random.pick(&FIELDS);
        let some: Vec<_> = FIELDS.iter().filter(|it| *it == field || random.percent(75)).collect();
        Some(match name {
            "hash" | "tree" => vec![key(2 * random.below(DOCUMENTS) + usize::from(name == "tree"))],
            "word" => vec![word(random).into()],
            "blob" => vec![schema::blob(&schema::vector(random))],
            "ttl" => vec![values.ttl_ms(random).max(1).to_string().into()],
            "field" => vec![field.name.into()],
            "field-and-value" => vec![field.name.into(), field.hash_value(random)],
            "path-and-value" => {
                vec![format!("$.{}", field.name).into(), field.json_value(random).to_string().into()]
            }
            "fields" => some.iter().flat_map(|it| [it.name.into(), it.hash_value(random)]).collect(),
            "object" => {
                let object: Map<_, _> =
                    some.iter().map(|it| (it.name.into(), it.json_value(random))).collect();
                vec![Json::Object(object).to_string().into()]
            }
            _ => return None,
        })
    }

    fn add_definition(&mut self, is_json: bool) {
        self.push(INDEXES[usize::from(is_json)]);
        self.add(if is_json { "ON JSON PREFIX 1" } else { "PREFIX 1" });
        let (marker, _, rules) = self.random.pick(&MARKERS);
        self.push(PREFIX);
        self.add(&format!("{rules} SCHEMA"));
        FIELDS[..FIRST_FIELDS].iter().chain([marker]).for_each(|field| self.add_field(field, is_json));
    }

    fn add_spare(&mut self) {
        self.add("spare PREFIX 1");
        self.push(self.values.prefix(KIND) + "2");
        self.add("[FILTER exists(@price)] [LANGUAGE german|chinese] [SCORE_FIELD stock] [NOFREQS] [STOPWORDS 1 sea] SCHEMA");
        self.add("title TEXT [PHONETIC dm:en] [SORTABLE] colour TAG [CASESENSITIVE] price NUMERIC");
        self.add("graph VECTOR HNSW 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC IP|COSINE");
    }

    fn add_addition(&mut self) {
        let (is_json, field) = (self.random.percent(50), self.random.pick(&FIELDS[FIRST_FIELDS..]));
        self.add(&format!("{} SCHEMA ADD", INDEXES[usize::from(is_json)]));
        self.add_field(field, is_json);
    }

    fn add_field(&mut self, Field { name, declaration, .. }: &Field, is_json: bool) {
        let path = if is_json { format!("$.{name} AS ") } else { String::new() };
        self.add(&format!("{path}{name} {declaration}"));
    }
}
