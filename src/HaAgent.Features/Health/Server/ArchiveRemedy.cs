using System.Text.RegularExpressions;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;

namespace HaAgent.Features.Health.Server;

/// <summary>Finds the command that makes archiving work again. It never discards WAL. Not thread-safe.</summary>
internal sealed partial class ArchiveRemedy
{
    private const string Parameter = "archive_command";

    private string? _current;
    private long? _countAtChange;

    /// <summary>The value before the last change, until a file has been archived with the new value.</summary>
    private string? _previous;

    /// <summary>Returns <see cref="StorageChecks.Archiver"/> with remedies.</summary>
    public SqlCheck AddTo(SqlCheck archiver) =>
        archiver with
        {
            Judge = (row, member) =>
            {
                Observe(row);
                return archiver.Judge(row, member).OfType<Finding>().Select(finding => Advise(finding, row, member));
            },
        };

    private void Observe(object?[] row)
    {
        var command = $"{row[1]}";
        var isArchiving = row[0] is true;
        var count = row[10] as long?;
        if (command != _current)
        {
            _previous ??= StorageChecks.ArchivesWal(_current) ? _current : null;
            _current = command;
            _countAtChange = count;
        }

        // A standby cannot know whether the new value has worked on the primary.
        var hasArchived = row[9] is true || count != _countAtChange;
        if (!isArchiving || command == _previous || (hasArchived && StorageChecks.ArchivesWal(command)))
        {
            _previous = null;
        }
    }

    private Finding Advise(Finding finding, object?[] row, CheckedMember member)
    {
        var isBroken = finding.Kind == FindingCatalog.ArchiveFailing || finding.Kind == FindingCatalog.ArchiveOff;
        if (!isBroken || row[0] is false)
        {
            return finding;
        }

        var isOverridden = $"{row[8]}".EndsWith(SettingChecks.AutoConf, StringComparison.Ordinal);
        finding = finding.WithDetail(finding.IsFault ? member.ArchiveError : null);
        if (isOverridden && StorageChecks.ArchivesWal(member.Parameters.GetValueOrDefault(Parameter)))
        {
            return finding.WithRemedy(
                "ALTER SYSTEM has replaced the configured archive_command. The command restores the configured one.",
                SettingChecks.Undo(member, Parameter, SettingChecks.AutoConf).Command
            );
        }

        var isDynamic = !isOverridden && member.Configuration.IsDynamicParameter(Parameter);
        if (isDynamic && _previous is { } previous && IsFreeOfSecrets(previous))
        {
            const string Advice =
                "archive_command was changed, and has not worked since. The command restores its previous value.";
            return finding
                .WithRemedy(Advice, member.Commands.SetParameter(Parameter, JsonText.Quote(previous)))
                .HideCommand(member.Commands);
        }

        // The path is taken from the parameter, because a client can forge a message in the log.
        var (directory, error) = (Destination().Match($"{row[1]}").Value, finding.Detail ?? "");
        if (
            directory.Length > 0
            && error.Contains(directory, StringComparison.Ordinal)
            && DirectoryError().IsMatch(error)
        )
        {
            const string Advice =
                "If the archive's file system is not mounted, mount it. Otherwise the command creates the directory, or resets its owner and mode. PostgreSQL retries within a minute. Take a backup if archived files are gone.";
            return finding
                .WithRemedy(Advice, AdviceCommands.ProvideDirectory(directory, Environment.UserName))
                .HideCommand(member.Commands);
        }

        return finding;
    }

    private static bool IsFreeOfSecrets(string command) =>
        new SecretRedactor().MaskParameter(Parameter, command) == command;

    [GeneratedRegex(@"(?<=\s['""]?)/[\w./-]+(?=['""]?/%f)")]
    private static partial Regex Destination();

    [GeneratedRegex("Permission denied|No such file or directory|Directory nonexistent")]
    private static partial Regex DirectoryError();
}
