using HaAgent.Model.Formats;
using HaAgent.Postgres.Configuration.Versions;

namespace HaAgent.Postgres.Provisioning.Bootstrapping;

/// <summary>Makes initdb enable data checksums, unless <c>bootstrap.initdb</c> declines them.</summary>
internal static class ChecksumOption
{
    private const string Enable = "--data-checksums";
    private const string Disable = "--no-data-checksums";

    /// <summary>Returns the arguments with the operator's choice in the form that this version accepts.</summary>
    public static List<string> ApplyTo(IReadOnlyList<string> arguments, PostgresVersion version)
    {
        var others = arguments.Where(argument => ReadChoice(argument) is null).ToList();
        if (arguments.Select(ReadChoice).LastOrDefault(choice => choice is not null) ?? true)
        {
            return [Enable, .. others];
        }

        return version.Has(PostgresCapability.ChecksumsByDefault) ? [Disable, .. others] : others;
    }

    /// <summary>Returns whether the argument asks for checksums; null if it is another option or invalid.</summary>
    private static bool? ReadChoice(string argument) =>
        argument.Split('=', 2) switch
        {
            [Enable] => true,
            [Disable] => false,
            [Enable, var value] => ValueParsers.ParseBool(value),
            [Disable, var value] => !ValueParsers.ParseBool(value),
            _ => null,
        };
}
