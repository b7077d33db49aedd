using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Tests.Yaml;

/// <summary>Tests what every reader of YAML refuses, including <c>edit-config</c>.</summary>
public class YamlMistakeTests
{
    [Theory]
    [InlineData("a: 1\nb: 2\na: 3", "line 3: a appears a second time, which discards its value in line 1.")]
    [InlineData("a:\n  b: 1\n  c: 2\na:\n  b: 1", "line 4: a appears a second time, which discards a.c in line 3.")]
    [InlineData("a:\n  - b: 1\n    b: 2", "line 3: a.0.b appears a second time")]
    [InlineData("a: [x]\r\n\r\n'a': [y]", "line 3: a appears a second time")]
    [InlineData("a: {b: 1}\na:", "discards a.b in line 1")]
    [InlineData("x: &x {b: 1}\na: {<<: *x}\na: {c: 1}", "line 3: a appears a second time, which discards a.b")]
    [InlineData("a:\n  b: 1\n\u00a0\u00a0c: 2", "line 3: has a no-break space (U+00A0)")]
    [InlineData("a:\n  b: 1\n\u00a0\u00a0c: 2\n  d: 3", "Line 3 has a no-break space (U+00A0)")]
    [InlineData("a: 1\nb:\u00a02\nc: 3", "Line 2 has a no-break space")]
    [InlineData("a:\n  b: x\n  \u00a0\nc: 1", "no-break space")]
    [InlineData("a: true\u00a0# yes", "line 1: has a no-break space")]
    [InlineData("a: 1\nb\u200b: 2", "line 2: has an invisible character (U+200B)")]
    [InlineData("a: 1\n\u3000b: 2", "line 2: has an unusual space (U+3000)")]
    [InlineData("a: \u201csecret\u201d", "line 1: has a typographic quote")]
    [InlineData("a:\n  \u2013 host all all all md5", "line 2: has a typographic dash")]
    [InlineData("```yaml\na: 1\n```", "Line 1 is a Markdown code fence")]
    [InlineData("a: 1\n```\n", "Line 2 is a Markdown code fence")]
    [InlineData("~~~yaml\na: 1\n~~~", "Line 1 is a Markdown code fence")]
    public void NamesTheCauseAndTheLine(string yaml, string expected) =>
        Assert.Contains(
            expected,
            Assert.Throws<ConfigurationException>(() => Yaml11.Parse(yaml, "test")).Message,
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("a: 1\na: '1'", """{"a":"1"}""")]
    [InlineData("a: {b: [1], c: 2}\na: {c: 2, b: [1], d: 3}", """{"a":{"c":2,"b":[1],"d":3}}""")]
    [InlineData("a:\na: {}\na: 1", """{"a":1}""")]
    [InlineData("a: &a {b: 1}\nc: {<<: *a, b: 2}", """{"a":{"b":1},"c":{"b":2}}""")]
    [InlineData("<<: {a: 1}\n<<: [{b: 2}, {b: 3}]\na: 4", """{"a":4,"b":2}""")]
    [InlineData("a: \u0645\u06cc\u200c\u0631", """{"a":"\u0645\u06cc\u200c\u0631"}""")]
    [InlineData("a: 1 # no\u00a0problem", """{"a":1}""")]
    [InlineData("a: |\n  ```\n", """{"a":"```\n"}""")]
    public void Accepts_WhenNothingIsLost(string yaml, string json) =>
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(json), Yaml11.Parse(yaml, "test")));

    [Theory]
    [InlineData("a\u00a0b")]
    [InlineData("\u201ca\u201d")]
    [InlineData("a\u200d")]
    public void ReadsSuchCharactersBack_AsTheWriterQuotesThem(string text)
    {
        var document = new JsonObject { [text] = text };
        Assert.True(JsonNode.DeepEquals(document, Yaml11.Parse(Yaml11Writer.WriteBlock(document), "test")));
    }
}
