<?php
// Laravel's Redis queue. An application has the two arrays in config/database.php and config/queue.php.
// The braces make the queue's name a hash tag.
require 'Illuminate/autoload.php';

$redis = ['default' => ['host' => '127.0.0.1', 'port' => getenv('PORT')]];
$connection = ['driver' => 'redis', 'queue' => '{mail}', 'retry_after' => 90, 'block_for' => 2];

class SendMail
{
    public function fire($job, $number)
    {
        echo "ran $number.\n";
        $job->delete();
    }
}

$app = new Illuminate\Container\Container;
$app['redis'] = new Illuminate\Redis\RedisManager($app, 'phpredis', $redis);
$manager = new Illuminate\Queue\Capsule\Manager($app);
$manager->addConnection($connection);
$queue = $manager->getConnection();

while ($argv[1] === 'work') {
    $queue->pop()?->fire();
}
while ([$number, $delay] = fscanf(STDIN, '%d %d')) {
    $delay ? $queue->later($delay, SendMail::class, $number) : $queue->push(SendMail::class, $number);
    echo "queued $number.\n";
}
