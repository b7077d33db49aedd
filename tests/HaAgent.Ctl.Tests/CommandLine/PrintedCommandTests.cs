using System.Reflection;
using System.Text.RegularExpressions;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Commands;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Ctl.Tests.CommandLine;

/// <summary>Parses the commands that an operator copies from a finding or from the manual.</summary>
public sealed partial class PrintedCommandTests
{
    /// <summary>Without correct quotes, this name is a syntax error in a shell.</summary>
    private const string AwkwardName = "it's ) \"a $(b `c \\ --d; ä";

    private static readonly MethodInfo[] Methods =
    [
        .. typeof(AdviceCommands)
            .GetMethods()
            .Where(method => method.DeclaringType == typeof(AdviceCommands) && method.ReturnType == typeof(string)),
    ];

    public static TheoryData<string> MethodNames => [.. Methods.Select(method => method.Name).Distinct()];

    [Theory]
    [MemberData(nameof(MethodNames))]
    public async Task AcceptsAdvice(string methodName)
    {
        var commands =
            from method in Methods
            where method.Name == methodName
            from name in (string[])["demo", AwkwardName]
            from arguments in Combine(method.GetParameters(), name)
            select (string)method.Invoke(new AdviceCommands(name, new(name)), arguments)!;

        Assert.NotEmpty(commands);
        foreach (var command in commands.Distinct())
        {
            var shell = await CommandRunner.RunAsync("sh", ["-n", "-c", command], TimeSpan.FromSeconds(30));
            Assert.True(shell.ExitCode == 0, $"{command}: {shell.Err}");
            Assert.All(FindCtlCalls(command), Parse);
        }
    }

    [Fact]
    public void AcceptsCommandsInManual()
    {
        var root = Checkout.RootDirectory!;
        var pages = Directory.GetFiles(Path.Join(root, "docs"), "*.md", SearchOption.AllDirectories);
        var examples = Directory.GetFiles(Path.Join(root, "packaging/examples"), "*.md", SearchOption.AllDirectories);
        var calls = (
            from page in pages.Concat(examples).Append(Path.Join(root, "README.md"))
            from block in CodeBlock().Matches(File.ReadAllText(page))
            from line in block.Groups["code"].Value.Replace("\\\n", "", Ordinal).Split('\n')
            where block.Groups["language"].Value == "sh" || PromptOrCall().IsMatch(line)
            from call in FindCtlCalls(line)
            select call
        ).ToList();

        Assert.Contains("switchover --force", calls);
        Assert.All(calls, Parse);
    }

    [Theory]
    [InlineData("haagentctl list && haagentctl restart 'a;b' --pendin")]
    [InlineData("sudo haagentctl -c $CONFIG remove | cat")]
    public void DetectsUsageError(string command) =>
        Assert.Throws<UsageException>(() => Parse(FindCtlCalls(command).Last()));

    private static IEnumerable<object[]> Combine(ParameterInfo[] parameters, string name) =>
        parameters is [var first, .. var others]
            ? from value in GetSamples(first, name)
            from rest in Combine(others, name)
            select (object[])[value, .. rest]
            :
            [
                [],
            ];

    private static object[] GetSamples(ParameterInfo parameter, string name) =>
        Type.GetTypeCode(parameter.ParameterType) switch
        {
            TypeCode.String when parameter.Name == "hostCommand" => ["df -h"],
            TypeCode.String => [name],
            TypeCode.Boolean => [false, true],
            TypeCode.Int32 or TypeCode.Int64 => [4711],
            TypeCode.Object when parameter.Name == "settings" => [new[] { (name, name), ("ttl", "30") }],
            _ => throw new NotSupportedException($"Add sample values of the type {parameter.ParameterType}."),
        };

    private static IEnumerable<string> FindCtlCalls(string line) =>
        CtlCall().Matches(line).Select(call => call.Groups["arguments"].Value);

    private static void Parse(string arguments)
    {
        var (_, words) = ArgumentParser.ParseGlobalOptions(CommonOptions.Global, ShellArguments.Split(arguments));
        var command = CommandRegistry.Find(words[0]);
        Assert.NotNull(command);
        ArgumentParser.ParseCommand(command.Spec, words[1..]);
    }

    /// <summary>The arguments end at the first operator or comment outside of quotes.</summary>
    [GeneratedRegex("""(?<=^|[ (])haagentctl (?<arguments>('[^']*'|"[^"]*"|\\.|[^|&;<>)#])+)""")]
    private static partial Regex CtlCall();

    [GeneratedRegex(@"```(?<language>\w*)\n(?<code>.*?)```", RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"^ *(\$|sudo|run|haagentctl) ")]
    private static partial Regex PromptOrCall();
}
