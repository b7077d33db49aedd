using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

/// <summary>The exception of a task that nothing awaits or observes is lost.</summary>
public class DiscardedTaskTests
{
    /// <summary>These continuations only wake the HA loop, which then reads the result of the task.</summary>
    private static readonly string[] LoopTypes = ["BackgroundTasks", "FenceEscalation", "LoopContext"];

    [Fact]
    public void ProductObservesEveryTaskThatItDiscards()
    {
        var discards =
            from file in SourceFile.All
            where file.IsProduct && !LoopTypes.Contains(Path.GetFileNameWithoutExtension(file.Path))
            from task in FindDiscardedTasks(file)
            select file.Locate(task);

        Findings.AssertNone(discards, "Await the task, or call BackgroundTask.Observe on it.");
    }

    [Theory]
    [InlineData("_ = PollAsync(timer);", true)]
    [InlineData("PollAsync(timer);", true)]
    [InlineData("_ = Task.Run(Poll);", true)]
    [InlineData("_ = session.DisposeAsync().AsTask();", true)]
    [InlineData("_ = page?.Stop.CancelAsync();", true)]
    [InlineData("_ = PollAsync(timer).Observe(activity);", false)]
    [InlineData("_ = await PollAsync(timer);", false)]
    [InlineData("_ = Libc.close(descriptor);", false)]
    public void RecognizesDiscardedTask(string statement, bool isDiscarded)
    {
        var file = new SourceFile("src/Sample.cs", $"async Task Sample() {{ {statement} }}");

        Assert.Equal(isDiscarded, FindDiscardedTasks(file).Any());
    }

    private static IEnumerable<SyntaxNode> FindDiscardedTasks(SourceFile file) =>
        file.Find<AssignmentExpressionSyntax>()
            .Where(assignment => assignment.Left.ToString() == "_")
            .Select(assignment => assignment.Right)
            .Concat(file.Find<ExpressionStatementSyntax>().Select(statement => statement.Expression))
            .Where(ReturnsTask);

    /// <summary>Only the syntax is available, so the name of the method decides.</summary>
    private static bool ReturnsTask(ExpressionSyntax expression)
    {
        if (expression is ConditionalAccessExpressionSyntax access)
        {
            return ReturnsTask(access.WhenNotNull);
        }

        if (expression is not InvocationExpressionSyntax call)
        {
            return false;
        }

        var method = call.Expression.GetLastToken().Text;
        return method.EndsWith("Async", StringComparison.Ordinal)
            || method is "AsTask" or "ContinueWith" or "StartNew" or "ConfigureAwait"
            || call.Expression.ToString() is "Task.Run" or "Task.WhenAll";
    }
}
