using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Model.Tests.Formats;

public class PrintableTextTests
{
    [Theory]
    [InlineData("café", "café")]
    [InlineData("a\nb", @"a\u000ab")]
    [InlineData("abcde", "abcd...")]
    [InlineData("abc\ud83d\ude00", @"abc\ud83d...")]
    public void ExcerptTruncatesAndEscapes(string text, string expected) =>
        Assert.Equal(expected, PrintableText.Excerpt(text, maxLength: 4));

    [Fact]
    public void AsciiExcerptEscapesLookAlikeCharacters() =>
        Assert.Equal(@"w\u0430l_...", PrintableText.AsciiExcerpt("w\u0430l_level", maxLength: 4));

    [Fact]
    public void ConfigurationErrorIsMaskedAndEscaped() =>
        Assert.Equal(@"\u001b\u202e password=***", ConfigurationException.ToPrintable("\u001b\u202e password=secret"));

    [Fact]
    public void CommandSettingMarksTruncatedKey() =>
        Assert.Equal(new string('k', 80) + "...", new CommandSetting([new string('k', 81)], Value: 1).ToString());
}
