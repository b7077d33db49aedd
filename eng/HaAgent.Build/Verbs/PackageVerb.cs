using System.CommandLine;
using HaAgent.Build.Compilation;
using HaAgent.Build.Packaging;

namespace HaAgent.Build.Verbs;

/// <summary>The verb <c>package</c> and its options.</summary>
internal static class PackageVerb
{
    public static Option<string> Architecture { get; } =
        new Option<string>("--arch") { Description = "Build for only this architecture." }.AcceptOnlyFromAmong([
            .. TargetArchitecture.All.Select(target => target.Name),
        ]);

    public static Option<bool> NoCompile { get; } =
        new("--no-compile")
        {
            Description = "Package the programs of the last compilation, even if they are outdated.",
        };

    /// <summary>Returns the architectures that <see cref="Architecture"/> selects.</summary>
    public static IReadOnlyList<TargetArchitecture> GetTargets(ParseResult result)
    {
        var name = result.GetValue(Architecture);
        return [.. TargetArchitecture.All.Where(target => name is null || target.Name == name)];
    }

    public static Command Create(CancellationToken cancellation)
    {
        var format = new Option<PackageFormat?>("--format") { Description = "Build only this format." };
        var command = new Command("package", "Write the packages, checksums and SBOMs to artifacts/packages.")
        {
            Architecture,
            format,
            NoCompile,
        };
        command.SetAction(async result =>
        {
            var targets = GetTargets(result);
            var packager = new Packager(cancellation);
            if (!result.GetValue(NoCompile))
            {
                await packager.CompileAsync(targets);
            }

            var formats = result.GetValue(format) switch
            {
                null => Enum.GetValues<PackageFormat>(),
                PackageFormat.Ansible => [PackageFormat.Deb, PackageFormat.Rpm, PackageFormat.Ansible],
                { } only => [only],
            };
            await packager.WriteAsync(targets, formats);
        });
        return command;
    }
}
