using System.Text.RegularExpressions;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>Runs the command with which the role validates pgbackrest.conf, without a host.</summary>
public sealed partial class BackupValidationTests
{
    [Fact]
    public async Task AcceptsAWorkingRepository_AsRoot()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "Ansible validates the file as root.");
        using var directory = TempDirectory.Create("validate");
        var file = directory.GetFilePath("pgbackrest.conf");
        await File.WriteAllTextAsync(file, $"[global]\nrepo1-path={directory.CreateSubdirectory("repository")}\n");
        var tasks = Path.Join(Checkout.RootDirectory, "packaging/ansible/roles/haagent/tasks/pgbackrest.yml");
        var task = Validation().Match(await File.ReadAllTextAsync(tasks)).Groups;
        var variables = task["name"].Captures.Zip(task["value"].Captures, (name, value) => $"{name}={value}");
        var arguments = task["arguments"]
            .Value.Split(' ')
            .Select(argument => argument.Replace("%s", file, StringComparison.Ordinal));

        var result = await CommandRunner.RunAsync(
            "env",
            [.. variables, InstalledPrograms.PgBackRest, .. arguments],
            TimeSpan.FromSeconds(30)
        );

        Assert.True(task[0].Success);
        result.EnsureSuccess();
    }

    [GeneratedRegex(
        """validate: pgbackrest (?<arguments>.*)\n(  environment:.*\n(    (?<name>\w+): "(?<value>.*)"\n)+)?"""
    )]
    private static partial Regex Validation();
}
