//! The [templates](super::template) of each type. Values are small, so that they soon grow, fill up and collide.

use super::Family;
use super::search::{SEARCH, SUGGESTIONS};

pub(super) const FAMILIES: &[Family] = &[
    JSON,
    BLOOM,
    CUCKOO,
    COUNT_MIN,
    TOP_K,
    T_DIGEST,
    SERIES,
    VECTORS,
    ARRAY,
    BITMAP,
    PATH_HASH,
    SEARCH,
    SUGGESTIONS,
];

const JSON: Family = Family {
    kind: "json",
    fills: &["JSON.SET @key $ @document"],
    requests: &[
        "JSON.SET @key @path @json [NX|XX]",
        "JSON.SET @key $|@.o @document",
        "JSON.SET @key $|@.o @document [FPHA FP16|BF16|FP32|FP64]",
        "JSON.MSET @key @path @json [@other $ @document] [@key @.x @json]",
        "JSON.MERGE @key $|@.o|@path @document|@json",
        "JSON.DEL @key @path",
        "JSON.FORGET @key @path",
        "JSON.CLEAR @key @path",
        "JSON.NUMINCRBY @key @.n|@.n|@path @factor",
        "JSON.NUMMULTBY @key @.n @factor",
        // Only some of the matches overflow.
        "JSON.NUMMULTBY @key $..n 1e308",
        "JSON.NUMPOWBY @key @.n 2|3|0.5|0|-1",
        "JSON.STRAPPEND @key @.s @string",
        "JSON.TOGGLE @key @.b",
        "JSON.ARRAPPEND @key @.a {@json}",
        "JSON.ARRINSERT @key @.a @position @json [@json]",
        "JSON.ARRPOP @key @.a [@position]",
        "JSON.ARRTRIM @key @.a @position @position",
        "JSON.GET @key [INDENT _ NEWLINE _ SPACE _] [@path] [@path]",
        "JSON.MGET @key @other @path",
        "JSON.RESP @key [@path]",
        "JSON.TYPE @key [@path]",
        "JSON.STRLEN @key @.s",
        "JSON.ARRLEN @key @.a",
        "JSON.ARRINDEX @key @.a @json [@position [@position]]",
        "JSON.OBJKEYS @key [@.o]",
        "JSON.OBJLEN @key [@.o]",
        "JSON.DEBUG MEMORY @key [@path]",
    ],
};

const BLOOM: Family = Family {
    kind: "bloom",
    fills: &[
        "BF.INSERT @key [CAPACITY 4|10] [EXPANSION 1|2] ITEMS a {@item}",
        "BF.SCANDUMP @key 0",
        "BF.SCANDUMP @key 1",
    ],
    requests: &[
        "BF.RESERVE @other 0.1|0.01|0.3 4|10|50 [EXPANSION 1|2|3]",
        "BF.RESERVE @other 0.1 2|10 NONSCALING",
        "BF.ADD @key|@other @item",
        "BF.MADD @key|@other {@item}",
        "BF.INSERT @key|@other [CAPACITY 4|30] [ERROR 0.1|0.001] [NOCREATE|NONSCALING] ITEMS {@item}",
        "BF.INSERT @other CAPACITY 4 [SEED 0123456789abcdef0123456789abcdef] [TIGHTENING 0.8] \
         [VALIDATESCALETO 100] ITEMS {@item}",
        "BF.LOAD @other @valkey-filter",
        "BF.LOADCHUNK @other @header",
        "BF.LOADCHUNK @key|@key|@other @layer",
        "BF.EXISTS @key @item",
        "BF.MEXISTS @key {@item}",
        "BF.CARD @key",
        "BF.INFO @key [CAPACITY|SIZE|FILTERS|ITEMS|EXPANSION]",
        "BF.DEBUG @key",
        "BF.SCANDUMP @key 0|1",
    ],
};

/// An item that comes again and again adds a layer every few times, and layers may double. So items seldom repeat.
const CUCKOO: Family = Family {
    kind: "cuckoo",
    fills: &[
        "CF.INSERTNX @key [CAPACITY 8|16] ITEMS a b {@small}",
        "CF.SCANDUMP @key 0",
        "CF.SCANDUMP @key 1",
    ],
    requests: &[
        "CF.RESERVE @other 8|16|50 [BUCKETSIZE 1|2|4] [MAXITERATIONS 1|5] [EXPANSION 0|1|2]",
        "CF.ADD @key|@other @small",
        "CF.ADDNX @key|@other @item",
        "CF.INSERT @key|@other [CAPACITY 8|32] [NOCREATE] ITEMS {@small}",
        "CF.INSERTNX @key|@other [CAPACITY 8] ITEMS {@item}",
        "CF.DEL @key a|b|@small",
        "CF.COMPACT @key",
        "CF.LOADCHUNK @other @header",
        "CF.LOADCHUNK @key|@other @layer",
        "CF.LOADCHUNK @key @layer",
        "CF.EXISTS @key @item",
        "CF.MEXISTS @key {@item}",
        "CF.COUNT @key @item",
        "CF.INFO @key",
        "CF.DEBUG @key",
        "CF.SCANDUMP @key 0|1",
    ],
};

/// Only sketches of one size can be merged. An error and a probability of 0.25 give 8 by 2.
const COUNT_MIN: Family = Family {
    kind: "count-min",
    fills: &["CMS.INITBYDIM @key 8 2", "CMS.INCRBY @key a 2 {@item 1}"],
    requests: &[
        "CMS.INITBYDIM @other 8|8|8|3 2",
        "CMS.INITBYPROB @other 0.25 0.25",
        "CMS.INCRBY @key {@item 1|1|2|7|0}",
        "CMS.INCRBY @key a 1 @item 100|3000000000",
        "CMS.MERGE @key 1 @key|@other [WEIGHTS 2|0|1000]",
        "CMS.MERGE @key|@other 2 @key @key|@other [WEIGHTS 1|3 1|2|-1]",
        "CMS.QUERY @key {@item}",
        "CMS.INFO @key",
    ],
};

const TOP_K: Family = Family {
    kind: "top-k",
    fills: &["TOPK.RESERVE @key 1|3 2|4 1|2 0.5|0.9|1", "TOPK.ADD @key a a {@item}"],
    requests: &[
        "TOPK.RESERVE @other 1|2|5 [1|4 2 0.8]",
        "TOPK.ADD @key {@item}",
        "TOPK.INCRBY @key {@item 1|2|5|30|0} [a 100000|100001]",
        "TOPK.QUERY @key {@item}",
        "TOPK.COUNT @key {@item}",
        "TOPK.LIST @key [WITHCOUNT]",
        "TOPK.INFO @key",
    ],
};

const T_DIGEST: Family = Family {
    kind: "t-digest",
    fills: &["TDIGEST.CREATE @key COMPRESSION 1|2|10", "TDIGEST.ADD @key 1 2 {@number} {@small}"],
    requests: &[
        "TDIGEST.CREATE @other [COMPRESSION 1|5]",
        "TDIGEST.ADD @key {@number} {@small}",
        "TDIGEST.MERGE @key|@other 1 @key [COMPRESSION 1|3] [OVERRIDE]",
        "TDIGEST.MERGE @key|@other 2 @key @key|@other [OVERRIDE]",
        "TDIGEST.RESET @key|@other",
        "TDIGEST.QUANTILE @key {@fraction}",
        "TDIGEST.CDF @key {@number}",
        "TDIGEST.RANK @key {@number}",
        "TDIGEST.REVRANK @key {@number}",
        "TDIGEST.BYRANK @key {0|1|@small}",
        "TDIGEST.BYREVRANK @key {0|1|@small}",
        "TDIGEST.TRIMMED_MEAN @key 0|0.1 0.5|1",
        "TDIGEST.MIN @key",
        "TDIGEST.MAX @key",
        "TDIGEST.INFO @key",
    ],
};

const SERIES: Family = Family {
    kind: "series",
    fills: &[
        "TS.ADD @key @next @number @new-series @labels",
        "TS.CREATE @second [CHUNK_SIZE 48] [@labels]",
        "TS.CREATERULE @key @second AGGREGATION @aggregator 10|25",
        "TS.MADD @key @next @number {@key @next @sample}",
    ],
    requests: &[
        "TS.CREATE @other @new-series [@labels]",
        "TS.ALTER @key|@other @series [@labels]",
        "TS.ADD @key|@key|@other @time @sample [ON_DUPLICATE @policy] [@new-series] [@labels]",
        "TS.MADD {@key|@key|@other @time @sample}",
        "TS.INCRBY @key|@other @number [TIMESTAMP @next|@now|*] [@new-series] [@labels]",
        "TS.DECRBY @key|@other @number [TIMESTAMP @next|@now|*] [@new-series] [@labels]",
        "TS.DEL @key|@key|@other -|@past|@past @past|@now|+",
        "TS.CREATERULE @key @other AGGREGATION @aggregator 1|10|25|1000 [3]",
        "TS.DELETERULE @key @second|@other",
        "TS.GET @key|@other [LATEST]",
        "TS.INFO @key [DEBUG]",
        "TS.RANGE @key|@other @buckets|@filled",
        "TS.REVRANGE @key|@other @buckets|@filled",
        "TS.NRANGE 2 @key @other @range [AGGREGATION @aggregator @aggregator 20]",
        "TS.NREVRANGE 1 @key @buckets|@filled",
        "TS.READ @key -|@past|+|$ [BLOCK 5 1] [MAX_COUNT 3]",
        "TS.MGET [LATEST] [WITHLABELS] FILTER @filter",
        "TS.MRANGE @buckets|@filled [WITHLABELS|EXCLUDEEMPTY] FILTER @filter",
        "TS.MRANGE @buckets FILTER @filter GROUPBY site REDUCE sum|max|count",
        "TS.MREVRANGE @buckets [SELECTED_LABELS site] FILTER @filter [GROUPBY site REDUCE avg]",
        "TS.QUERYINDEX @filter",
        "TS.QUERYLABELS LABELS [FILTER @filter]",
        "TS.QUERYLABELS VALUES site [FILTER @filter]",
        "TIMESERIES.REFRESHCLUSTER",
    ],
};

const NEW_ELEMENT: &str = "VADD @key @reduce @vector @element @set [SETATTR @attribute]";

const VECTORS: Family = Family {
    kind: "vectors",
    fills: &[NEW_ELEMENT; 10],
    requests: &[
        "VADD @key @reduce @vector @element [CAS] @set [EF 1|10] [SETATTR @attribute]",
        "VREM @key @element",
        "VSETATTR @key @element @attribute",
        "VSIM @key @vector [WITHSCORES] [WITHATTRIBS] [COUNT 1|3|50] [EF 2|50] [FILTER @expression [FILTER-EF 5]]",
        "VSIM @key ELE @element [WITHSCORES] [EPSILON 0.3] [FILTER @expression] [TRUTH] [NOTHREAD]",
        "VEMB @key @element [RAW]",
        "VLINKS @key @element [WITHSCORES]",
        "VGETATTR @key @element",
        "VISMEMBER @key @element",
        "VRANGE @key -|(1 +|(a [3|-1]",
        "VRANDMEMBER @key [2|-5|50]",
        "VCARD @key",
        "VDIM @key",
        "VINFO @key",
    ],
};

/// The older bit commands come from COMMAND DOCS, and share these keys. `bitmap-default-roaring` decides their type.
const BITMAP: Family = Family {
    kind: "bitmap",
    fills: &["SETBIT @key @bit 1", "BITFIELD @key {SET i64 @bit -1|@small}"],
    requests: &[
        "BITRANGEINTARRAY @key 0|1|-9 -1|-1|300 [BIT|BYTE] [LIMIT 1|20]",
        "BITRANGEINTARRAY @key 0|-9 -1 LIMIT 40 ZEROS",
    ],
};

const PATH_HASH: Family = Family {
    kind: "pathhash",
    fills: &["PHMSET @key a FIELDS 1 a 1 {@route FIELDS 1 @item @text}"],
    requests: &[
        "PHSET @key|@other @route [FNX|FXX] FIELDS 2 @item @text @item @text",
        "PHMSET @key|@other {@route FIELDS 1 @item @text}",
        "PHDEL @key @route [{@item}]",
        "PHPATHDEL @key @route [WITHSUBPATHS]",
        "PHGET @key @route {@item}",
        "PHMGET @key {@route FIELDS 2 a @item}",
        "PHGETALL @key @route",
        "PHSCAN @key @route 0 [MATCH a*] [COUNT 1|50]",
        "PHPATHEXISTS @key @route",
        "PHPATHCOUNT @key [PREFIX @route]",
        "PHPATHSCAN @key 0|1:61 [COUNT 1|50]",
        "PHPREFIXES @key abcd|@route [LENGTHS] [WITHVALUES] [COUNT 1|2] [EXCLUDESELF]",
        "PHPREFIXES @key abcd|@route FIELDS 2 a @item [MAXPATHLEN 0|2]",
    ],
};

const ARRAY: Family = Family {
    kind: "array",
    fills: &["ARSET @key 0 a 1 {@text}", "ARMSET @key {@index @text}"],
    requests: &[
        "ARSET @key|@other @index {@text}",
        "ARMSET @key {@index @text}",
        "ARINSERT @key|@other {@text}",
        "ARRING @key|@other 1|3|8|8|300 {@text}",
        "ARSEEK @key @index",
        "ARDEL @key {@index}",
        "ARDELRANGE @key @span|@wide-span [@span]",
        "ARGET @key @index",
        "ARMGET @key {@index}",
        "ARGETRANGE @key @span",
        "ARLASTITEMS @key 1|3|20 [REV]",
        "ARSCAN @key @wide-span [LIMIT 2]",
        "ARGREP @key @wide-span EXACT|MATCH|GLOB|RE a|1|x [MATCH b AND|OR] [LIMIT 2] [WITHVALUES] [NOCASE]",
        "AROP @key @wide-span SUM|MIN|MAX|AND|OR|XOR|USED",
        "AROP @key @wide-span MATCH a",
        "ARCOUNT @key",
        "ARLEN @key",
        "ARNEXT @key",
        "ARINFO @key [FULL]",
    ],
};
