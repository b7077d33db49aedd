using System.Security.Cryptography;
using HaAgent.Testing;
using HaAgent.Testing.Versions;

namespace HaAgent.Tests.Versions;

public sealed class RecordedFormatsTests
{
    /// <summary>The samples in <c>1.0</c> are those of commit f94fd848a.</summary>
    [Fact]
    public void SamplesOfReleasedVersionsAreUnchanged()
    {
        var lists = Directory.GetFiles(Checkout.GetPath("tests/Formats"), "*.sha256");
        Assert.Contains("1.0.sha256", lists.Select(Path.GetFileName));
        Assert.All(lists, list =>
        {
            var directory = Path.ChangeExtension(list, extension: null);
            var checksums =
                from file in Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories)
                let checksum = Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(file)))
                select $"{checksum}  {Path.GetRelativePath(Path.GetDirectoryName(list)!, file)}";
            Assert.Equal(File.ReadLines(list).Order(), checksums.Order());
        });
    }

    [Theory]
    [InlineData("1.0", "dcs/sync.json")]
    [InlineData("1.0/", "dcs/new.json")]
    public void RefusesToRecordReleasedVersion(string version, string name) =>
        Assert.Throws<InvalidOperationException>(() => RecordedFormats.Record(version, name, "{}"));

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
