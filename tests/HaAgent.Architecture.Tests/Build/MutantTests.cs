using HaAgent.Architecture.Tests.Sources;
using HaAgent.Build.Common;
using HaAgent.Build.Mutation;

namespace HaAgent.Architecture.Tests.Build;

public class MutantTests
{
    public static TheoryData<string, int> Edits =>
        [.. Mutant.ReadAll().SelectMany(mutant => mutant.Edits.Select((_, index) => (mutant.Name, index)))];

    [Theory]
    [MemberData(nameof(Edits))]
    public void EditChangesTheCurrentSource(string name, int index)
    {
        var edit = Mutant.ReadAll().Single(mutant => mutant.Name == name).Edits[index];
        var source = File.ReadAllText(Path.Join(Repository.Root, edit.File));

        Assert.NotEqual(source, edit.ApplyTo(source));
        Assert.NotEqual(edit.Line, edit.Replacement);
    }

    [Theory]
    [InlineData("b();\n")]
    [InlineData("a();\n    a();\n")]
    public void EditFails_WhenTheLineIsMissingOrAmbiguous(string source) =>
        Assert.Throws<BuildException>(() => new LineEdit("x.cs", "a();", "c();").ApplyTo(source));
}
