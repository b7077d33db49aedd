using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.CommandLine;

public class UsageErrorTests
{
    private const string GeneralSyntax = "[OPTIONS] COMMAND [ARGS]...";
    private const string ListSyntax = "[OPTIONS] [CLUSTER_NAMES]...";
    private const string ClusterSyntax = "[OPTIONS] [CLUSTER_NAME]";
    private const string MembersSyntax = "[OPTIONS] CLUSTER_NAME [MEMBER_NAMES]...";
    private const string FlushSyntax = MembersSyntax + " {restart|switchover}";
    private const string RemoveSyntax = "[OPTIONS] CLUSTER_NAME";
    private const string CompletionSyntax = "[OPTIONS] {bash|zsh|fish}";

    private const string InvalidRole =
        "Invalid value for '--role' / '-r': 'master' is not one of "
        + "'leader', 'primary', 'standby-leader', 'replica', 'standby', 'any'.";

    [Theory]
    [InlineData("bogus", "No such command 'bogus'.")]
    [InlineData("--bogus list", "No such option: --bogus")]
    [InlineData("-c", "Option '-c' requires an argument.")]
    [InlineData("--version", "No such option: --version")]
    public Task PrintsGeneralUsage_WhenCommandOrGlobalOptionIsInvalid(string commandLine, string error) =>
        AssertUsageErrorAsync(commandLine, "patronictl", GeneralSyntax, error);

    [Theory]
    [InlineData("list --bogus", ListSyntax, "No such option: --bogus")]
    [InlineData("list --bogus=1", ListSyntax, "No such option: --bogus")]
    [InlineData("list -Wx", ListSyntax, "No such option: -x")]
    [InlineData("list -c file", ListSyntax, "No such option: -c")]
    [InlineData("list -f", ListSyntax, "Option '-f' requires an argument.")]
    [InlineData(
        "list -f topology",
        ListSyntax,
        "Invalid value for '--format' / '-f': 'topology' is not one of 'pretty', 'tsv', 'json', 'yaml', 'yml'."
    )]
    [InlineData("list -w soon", ListSyntax, "Invalid value for '-w' / '--watch': 'soon' is not a valid float.")]
    [InlineData("pause --group x", ClusterSyntax, "Invalid value for '--group': 'x' is not a valid integer.")]
    [InlineData("reload a --force=yes", MembersSyntax, "Option '--force' does not take a value.")]
    [InlineData("switchover --master n0", ClusterSyntax, "No such option: --master")]
    [InlineData("restart a -r master", MembersSyntax, InvalidRole)]
    [InlineData("restart a --timeout", MembersSyntax, "Option '--timeout' requires an argument.")]
    [InlineData("restart a --any=1", MembersSyntax, "Option '--any' does not take a value.")]
    [InlineData("reinit a -r replica", MembersSyntax, "No such option: -r")]
    [InlineData("remove a --force", RemoveSyntax, "No such option: --force")]
    [InlineData("query -f", ClusterSyntax, "Option '-f' requires an argument.")]
    [InlineData("query -w x", ClusterSyntax, "Invalid value for '-w' / '--watch': 'x' is not a valid float.")]
    [InlineData("query -r master", ClusterSyntax, InvalidRole)]
    [InlineData("demote-cluster --port x", ClusterSyntax, "Invalid value for '--port': 'x' is not a valid integer.")]
    [InlineData("promote-cluster --host x", ClusterSyntax, "No such option: --host")]
    public Task PrintsCommandUsage_WhenOptionIsInvalid(string commandLine, string syntax, string error) =>
        AssertUsageErrorAsync(commandLine, $"patronictl {commandLine.Split(' ')[0]}", syntax, error);

    [Theory]
    [InlineData("reload", MembersSyntax, "Missing argument 'CLUSTER_NAME'.")]
    [InlineData("pause a b", ClusterSyntax, "Got unexpected extra argument (b)")]
    [InlineData("switchover a b c", ClusterSyntax, "Got unexpected extra arguments (b c)")]
    [InlineData("restart", MembersSyntax, "Missing argument 'CLUSTER_NAME'.")]
    [InlineData("reinit", MembersSyntax, "Missing argument 'CLUSTER_NAME'.")]
    [InlineData("flush", FlushSyntax, "Missing argument 'CLUSTER_NAME'.")]
    [InlineData("flush restart", FlushSyntax, "Missing argument '{restart|switchover}'.")]
    [InlineData(
        "flush a foo",
        FlushSyntax,
        "Invalid value for '{restart|switchover}': 'foo' is not one of 'restart', 'switchover'."
    )]
    [InlineData("remove", RemoveSyntax, "Missing argument 'CLUSTER_NAME'.")]
    [InlineData("remove a b", RemoveSyntax, "Got unexpected extra argument (b)")]
    [InlineData("completion", CompletionSyntax, "Missing argument '{bash|zsh|fish}'.")]
    [InlineData(
        "completion ksh",
        CompletionSyntax,
        "Invalid value for '{bash|zsh|fish}': 'ksh' is not one of 'bash', 'zsh', 'fish'."
    )]
    [InlineData("clusters page", "[OPTIONS]", "Got unexpected extra argument (page)")]
    public Task PrintsCommandUsage_WhenArgumentIsInvalid(string commandLine, string syntax, string error) =>
        AssertUsageErrorAsync(commandLine, $"patronictl {commandLine.Split(' ')[0]}", syntax, error);

    [Fact]
    public async Task ShowsHelp_WhenNoCommandIsGiven()
    {
        var result = await new InProcessCtl().RunAsync();
        Assert.Equal((2, ""), (result.ExitCode, result.Out));
        Assert.StartsWith("Usage: haagentctl [OPTIONS] COMMAND [ARGS]...\n", result.Error, Ordinal);
    }

    private static async Task AssertUsageErrorAsync(string commandLine, string invocation, string syntax, string error)
    {
        var result = await new InProcessCtl { ProgramName = "patronictl" }.RunAsync(commandLine.Split(' '));
        Assert.Equal(
            $"Usage: {invocation} {syntax}\nTry '{invocation} --help' for help.\n\nError: {error}\n",
            result.Error
        );
        Assert.Equal((2, ""), (result.ExitCode, result.Out));
    }
}
