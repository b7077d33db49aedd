using HaAgent.Testing.Versions;

namespace HaAgent.Tests.Versions;

public sealed class RecordedFormatsTests
{
    [Theory]
    [InlineData("""{"new":0,"a":[{"b":1,"c":2},3],"version":"2"}""", "")]
    [InlineData("""{"a":[{"c":1}],"version":"1"}""", "$.a[0].b = 1")]
    [InlineData("""{"a":[{"b":"1"}],"version":"1"}""", "$.a[0].b = 1")]
    [InlineData("""{"a":[{"b":1000}],"version":"1"}""", "$.a[0].b = 1")]
    [InlineData("""{"a":[{"b":1}],"version":1}""", "$.version: string")]
    public void AcceptsOnlyAdditionsToJson(string text, string missing) =>
        Assert.Equal(
            missing,
            string.Concat(RecordedFormats.FindMissing("a.json", """{"a":[{"b":1}],"version":"1"}""", text))
        );

    [Theory]
    [InlineData("c\nb\na\n", "")]
    [InlineData("a\nbc\n", "b")]
    public void AcceptsOnlyAdditionalLines(string text, string missing) =>
        Assert.Equal(missing, string.Concat(RecordedFormats.FindMissing("a.txt", "a\nb\n", text)));
}
